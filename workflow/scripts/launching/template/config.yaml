# After an edit, run `flowpose study` again, or `snakemake --cores 4 results/table.csv`. Only the affected steps are
# repeated. `flowpose study --help` names the file that describes all keys.

# The results of each video go to results/<dataset>/<sequence>. The sequence is the video's name without its suffix.
dataset: study

# A folder of videos, or one video.
videos: null

# The labelled joints, such as {format: npz, file: "labels/{sequence}.npz"}. Videos without a file get no such errors.
truth: null

# The paper's rate of 10 Hz. The frames are cropped around the person, and larger crops are scaled down to `max_side`
# px. Smaller frames are faster, but make RAFT's flow worse. For a quick trial, add `count: 5`.
frames: {rate: 10, max_side: 640}

# The rows of the table, below the initial estimate from MediaPipe and RAFT. The first control runs the same cycles
# without a training step, so its difference from the paper's method is what the flow network has learnt from the pose.
# The second only draws the pose's motion over RAFT's flow, which lowers the EPE at the joints without a better flow.
methods:
  - {name: Gaussian filter, algorithm: filter}
  - {name: "the paper's method, fast mode", algorithm: paper, flow: raft-int8, cycles: [1, 2]}
  - {name: "control: fast mode without training", algorithm: paper, flow: raft-int8, finetuning: no-steps, compared_with: "the paper's method, fast mode, 2 cycles"}
  - {name: the guided method, algorithm: guided}
  - {name: "control: the guided pose, drawn over the flow", algorithm: drawn, compared_with: the guided method}

# What `flowpose study` makes: the table with its figures, and a web page for each video.
exports: [table.csv, page.html]
