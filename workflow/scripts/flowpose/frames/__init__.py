"""Stage 1: choose the frames of a video, and decode, crop and scale them.

`extract_frames` is the stage. It uses these modules, in this order:

1. `video` opens and decodes a video, or a folder of images.
2. `frame_selection` chooses the frames and their crop, which `person_crop` can fit to a person.
3. `cuts` finds the cuts between the shots of an edited video.
4. `cropped_frames` crops and scales the frames, while `black_bars` detects letterboxing.
"""
