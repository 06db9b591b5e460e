# Two views of the demo's clip: each alone, and both together. docs/views.md explains the results.
#     snakemake --cores 2 --configfile config/demo_views.yaml
dataset: demo-views
preset: video
exports: [table.csv, page.html]

sequences:
  cam01:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4
    truth: {file: resources/demo/multiview.npz, camera: cam01}
  cam04:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam04.mp4
    truth: {file: resources/demo/multiview.npz, camera: cam04}
  # flowpose is not given the cameras' positions or start times.
  cam01+cam04:
    views: [cam01, cam04]

# The pose does not depend on the dense flow.
flow: {adaptation: none}

downloads:
  # A Python package that contains the videos. It is downloaded and unzipped, not installed.
  pose2sim:
    requirement: pose2sim==0.10.49
    sha256: 403e0dc4065898ba6a595e72a8970950310979253d60e24c2e00b16b36bf21e1
