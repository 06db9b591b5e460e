"""Link detections into people, and number the people, whichever tool has detected them.

1. `association` links the bounding boxes of consecutive frames into tracks.
2. `linking` groups tracks, or their pieces (`tracklets`), by person.
3. `ranking` drops false positives, and numbers the people by their `prominence`, which combines
   size, position and motion.

`given_keypoints` applies these steps to the keypoints of another tool, and flowpose's tracker
applies them to its own.

Distances are often given in box sizes. One box size is the longer side of the person's bounding
box, which is about the height of a standing person.
"""
