# Rename these to the partitions of your cluster. A job goes to the one whose limits it fills most,
# whatever their order. So list only partitions whose GPUs you want.
partitions:
  cpu:
    max_gpu: 0
  gpu:
    max_gpu: 1
