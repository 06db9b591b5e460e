# Pose accuracy with the defaults for own videos: six clips of three people, with ground truth.
#     snakemake --cores 2 results/table.csv --configfile benchmarks/configs/evidence.yaml
# `make results-clips` also writes the results into docs/explanations/method.md and docs/reference/exports.md.
# "walk" and "stool" come from OpenCap's visualizer (Apache License 2.0). They show participants of a study: use
# them to measure, and do not publish the videos or pictures of them.
dataset: evidence
exports: [table.csv]
crop: person
frames: {first: 0, rate: 30, max_side: 320}

sequences:
  cam01:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4
    truth: {file: resources/demo/multiview.npz, camera: cam01}
  cam02:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam02.mp4
    truth: {file: resources/demo/multiview.npz, camera: cam02}
  cam03:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam03.mp4
    truth: {file: resources/demo/multiview.npz, camera: cam03}
  cam04:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam04.mp4
    truth: {file: resources/demo/multiview.npz, camera: cam04}
  walk:
    video: resources/downloads/walk_video/video.mp4
    truth:
      format: opencap
      file: resources/downloads/walk_joints/sample_mocap.json
      calibration: resources/opencap/cameras.npz
      camera: walk
  stool:
    video: resources/downloads/stool_video/video.mp4
    truth:
      format: opencap
      file: resources/downloads/stool_joints/sample_mocap.json
      calibration: resources/opencap/cameras.npz
      camera: stool
    frames: {end: 5}

refinements:
  no-network: {flow: sparse, network: false}
  no-flow: {flow: sparse, repair: false, follow_flow: false}
  only-repair: {flow: sparse, follow_flow: false}

methods:
  - {name: only smoothed, algorithm: filter}
  # The pose does not depend on the dense flow.
  - &guided {algorithm: guided, flow: dis, crop_flow: none, refinement: guided-sparse}
  - {<<: *guided, name: without the network, refinement: no-network, compared_with: guided}
  - {<<: *guided, name: without flow, refinement: no-flow, compared_with: guided}
  - {<<: *guided, name: flow only for the repair, refinement: only-repair, compared_with: guided}

downloads:
  # The commit in these URLs pins the content of the files.
  walk_video:
    url: https://raw.githubusercontent.com/Seeeeeyo/opencap-visualizer/795d1ef1080c2633c918448ff59190477cbee34f/public/samples/walk/video.mp4
    sha256: 925e49337833edf588e9b067ada53020fd45330a60f3e9d8ce16b780c0dacd55
  walk_joints:
    url: https://raw.githubusercontent.com/Seeeeeyo/opencap-visualizer/795d1ef1080c2633c918448ff59190477cbee34f/public/samples/walk/sample_mocap.json
  stool_video:
    url: https://raw.githubusercontent.com/Seeeeeyo/opencap-visualizer/795d1ef1080c2633c918448ff59190477cbee34f/public/samples/STS/video.mp4
    sha256: 134fd3b2b08532c559ff981046cb12d57afe340db05f56ac36e3325869a5d74e
  stool_joints:
    url: https://raw.githubusercontent.com/Seeeeeyo/opencap-visualizer/795d1ef1080c2633c918448ff59190477cbee34f/public/samples/STS/sample_mocap.json
  # What WHAM and OpenCap Monocular found in these videos, for `make results-toes`.
  walk_wham:
    url: https://raw.githubusercontent.com/Seeeeeyo/opencap-visualizer/795d1ef1080c2633c918448ff59190477cbee34f/public/samples/walk/sample_wham.json
    sha256: 037d43304f920f96099e121e9c39f362cff891ca9c65ef1f8bef16190f6ed746
  walk_mono:
    url: https://raw.githubusercontent.com/Seeeeeyo/opencap-visualizer/795d1ef1080c2633c918448ff59190477cbee34f/public/samples/walk/sample_mono.json
    sha256: 8c668cd3ec2d7cad027f6a2aa711d57f256657c934f07c7d3697bb832b35a873
  stool_wham:
    url: https://raw.githubusercontent.com/Seeeeeyo/opencap-visualizer/795d1ef1080c2633c918448ff59190477cbee34f/public/samples/STS/sample_wham.json
    sha256: c9a61f3bb1c60e129dd268a73a4f304a0568657f27ece35f8a8bf9cd6dc5988f
  stool_mono:
    url: https://raw.githubusercontent.com/Seeeeeyo/opencap-visualizer/795d1ef1080c2633c918448ff59190477cbee34f/public/samples/STS/sample_mono.json
    sha256: 8b31312c05214a508af1f1999a1ba9bf98af5eaaf2eff70a93d9cda604a4d778
