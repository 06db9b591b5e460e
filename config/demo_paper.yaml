# The paper's method on the demo's clip, small enough for a CPU. `make paper` runs it, then flowpose's own method on
# the same frames, and puts both into one table. config/README.md explains all keys.
dataset: demo-paper
# All of RAFT is finetuned with the paper's schedule: 2 cycles of 8 epochs, with 20 updates.
mode: paper

# MediaPipe's estimates take the place of METRO's and DCPose's.
sequences:
  cam01:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4
    crop: [20, 290, 1040, 1040]
    estimates: {file: resources/demo/mediapipe.npz, camera: cam01}
    truth: {file: resources/demo/multiview.npz, camera: cam01}

# Each pair of frames costs 16 training steps. So this uses small frames, of the first camera and the first 0.6 s.
frames: {first: 0, step: 6, count: 7, width: 160}

downloads:
  # A Python package that contains the videos. It is downloaded and unzipped, not installed.
  pose2sim:
    requirement: pose2sim==0.10.49
    sha256: 403e0dc4065898ba6a595e72a8970950310979253d60e24c2e00b16b36bf21e1
