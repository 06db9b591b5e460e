# Rename these to the partitions of your cluster. A job goes to the first one that fits it.
partitions:
  cpu:
    max_gpu: 0
  gpu:
    max_gpu: 1
