# The demo: one man, two of four cameras, every 6th frame (10 Hz). config/README.md explains all keys.
dataset: demo

sequences:
  cam01:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4
    crop: [20, 290, 1040, 1040]
    estimates: {file: resources/demo/mediapipe.npz, camera: cam01}
    truth: {file: resources/demo/multiview.npz, camera: cam01}
  cam04:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam04.mp4
    crop: [48, 360, 1040, 1040]
    estimates: {file: resources/demo/mediapipe.npz, camera: cam04}
    truth: {file: resources/demo/multiview.npz, camera: cam04}

# The crop of 1040 px is scaled to 432 px. Larger frames give a more accurate flow, and take longer.
frames: {first: 0, step: 6, width: 432}

# The flow is that of the defaults: the large RAFT with raft-sintel.pth, adapted and then finetuned.

downloads:
  # A Python package that contains the videos. It is downloaded and unzipped, not installed.
  pose2sim:
    requirement: pose2sim==0.10.49
    sha256: 403e0dc4065898ba6a595e72a8970950310979253d60e24c2e00b16b36bf21e1
