# The paper's exact finetuning against the fast one, on the four views of the demo's clip: `make paper`.
# It takes about an hour and a half of processor time. config/README.md explains all keys.
dataset: demo-paper
mode: paper

ablation:
  exact finetuning: {finetuning: {mode: exact}}

# MediaPipe's estimates take the place of METRO's and DCPose's.
sequences:
  cam01:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4
    estimates: {file: resources/demo/mediapipe.npz, camera: cam01}
    truth: {file: resources/demo/multiview.npz, camera: cam01}
  cam02:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam02.mp4
    estimates: {file: resources/demo/mediapipe.npz, camera: cam02}
    truth: {file: resources/demo/multiview.npz, camera: cam02}
  cam03:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam03.mp4
    estimates: {file: resources/demo/mediapipe.npz, camera: cam03}
    truth: {file: resources/demo/multiview.npz, camera: cam03}
  cam04:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam04.mp4
    estimates: {file: resources/demo/mediapipe.npz, camera: cam04}
    truth: {file: resources/demo/multiview.npz, camera: cam04}

# Each pair of frames costs 16 training steps. So this uses only the first 0.5 s.
frames: {first: 0, step: 6, count: 6, max_side: 512}

downloads:
  # A Python package that contains the videos. It is downloaded and unzipped, not installed.
  pose2sim:
    requirement: pose2sim==0.10.49
    sha256: 403e0dc4065898ba6a595e72a8970950310979253d60e24c2e00b16b36bf21e1
