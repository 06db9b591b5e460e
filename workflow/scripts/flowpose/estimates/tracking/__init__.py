"""Multi-person tracking: detect the people in a video, follow them, and number them.

The tracker is built on the person detector and the landmark (pose) network of MediaPipe Pose. It
processes one shot, which is the video between two cuts, at a time. `find_people` is the entry
point. For each shot, `shot_tracking.track_shot` runs these steps:

1. Choose the keyframes, on which the networks run. In the frames between two keyframes, the joints
   are propagated by optical flow (`keyframes`).
2. In each keyframe, update the existing tracks (`tracker`). Each track's bounding box is predicted
   (`person_track`), the landmark network estimates a pose in the track's region of
   interest (`roi_crop`, `masks`, `frame_search`), and the poses are associated with the tracks.
3. Start tracks for new people. They are detected by MediaPipe (`detection`) or by a detector of the
   user's choice (`detectors`, `hugging_face`), or are found by their motion (`moving_region`).
4. Record the poses of each track, and the optical flow at its joints (`recorder`).
5. Extend the most prominent tracks backward in time from their first detection (`backward`).
6. Cut the tracks at identity switches, and link the resulting tracklets by re-identification
   (`identity`). The appearance descriptor is the colour of the clothes (`colours`).
7. Drop false positives, and number the people (`flowpose.estimates.identities`).

All steps share the wrapper of the networks (`mediapipe_pose`), the type of one pose in one frame
(`observation`), and the pose score (`pose_score`).

No other part of stage 3 imports this package. So an edit of the tracker repeats no job of a study
that does not use the tracker.
"""
