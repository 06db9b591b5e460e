"""Find, decode and encode videos. A folder of images or a list of arrays can stand in for a video.

In the order in which a video passes through them:

* `search` and `file_names`: find the videos in a folder, and name their results.
* `snapshot` and `fingerprint`: notice that a video has changed, and recognise a copy of it.
* `decoding`: open a video, and read its frames and timestamps. `image_folder` and `image_array`
  offer the same interface for images, and `rotation` applies the setting `rotate`.
* `frame_selection`: choose the frames to process, and their crop.
* `frame_extraction`: decode, crop and scale these frames, while `black_bars` detects letterboxing.
* `source`: decode frames again later, for a model or for drawing.
* `encoding`: write MP4 files, such as the video with the pose drawn on it.
"""
