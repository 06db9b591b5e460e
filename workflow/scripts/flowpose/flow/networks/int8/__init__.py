"""RAFT in 8-bit integers, with OpenVINO on a CPU. Once it is compiled, it runs without PyTorch."""
