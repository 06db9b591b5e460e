# Measures the guided method's flow at every pixel, in the four scenes of MPI-Sintel with people that the paper uses.
# Unzip MPI-Sintel-complete.zip (http://sintel.is.tue.mpg.de) in data/sintel.
# `flowpose study sintel` sets it up in the current folder. In a clone, run
#     snakemake --cores 2 --configfile config/sintel.yaml
# To run the paper's method on these scenes, see sintel_paper.yaml.
# docs/reference/config.md explains all keys, and docs/reference/results.md defines the errors.
dataset: sintel

# MediaPipe provides the poses. Each scene is trimmed to run from the first to the last frame in which MediaPipe finds
# the person.
sequences:
  alley_2:
    video: data/sintel/training/final/alley_2
    true_flow: {folder: data/sintel/training/flow/alley_2, occlusions: data/sintel/training/occlusions/alley_2}
  bamboo_2:
    video: data/sintel/training/final/bamboo_2
    true_flow: {folder: data/sintel/training/flow/bamboo_2, occlusions: data/sintel/training/occlusions/bamboo_2}
  cave_2:
    video: data/sintel/training/final/cave_2
    true_flow: {folder: data/sintel/training/flow/cave_2, occlusions: data/sintel/training/occlusions/cave_2}
  cave_4:
    video: data/sintel/training/final/cave_4
    true_flow: {folder: data/sintel/training/flow/cave_4, occlusions: data/sintel/training/occlusions/cave_4}

# The Multi-Human Optical Flow data set (https://humanflow.is.tue.mpg.de) has the same file formats, so you can add its
# scenes above. Each of its folders has several scenes of ten frames each, and `frames` selects one. This would be the
# third scene of the folder 1:
#   mhof_1_3:
#     video: data/mhof/test/1/composition
#     true_flow: {folder: data/mhof/test/1/flow}
#     frames: {first: 20, count: 10}

# Process every frame at its original resolution, as the benchmark does. A folder of images states no frame rate, so
# `fps` gives it.
fps: 24
frames: {step: 1, max_side: null}
crop: null

flows:
  raft-int8:
    # The default weights, raft-sintel.pth, were trained on these very scenes, and would make the test unfair.
    weights: resources/downloads/raft-things/raft-things.pth
    iterations: 20

methods:
  - {algorithm: guided}
exports: [table.csv]

downloads:
  raft-things:
    file: raft-things.pth
    sha256: fcfa4125d6418f4de95d84aec20a3c5f4e205101715a79f193243c186ac9a7e1
    url: https://dl.dropboxusercontent.com/s/4j4z58wuv8o0mfz/models.zip
