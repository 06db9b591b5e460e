# The environment of with_mediapipe.py, which needs an older NumPy than flowpose has.
channels:
  - conda-forge
dependencies:
  - python=3.12
  # The OpenCV that MediaPipe installs needs these libraries, and servers often lack them.
  - libgl
  - libglib
  - pip
  - pip:
      - mediapipe==0.10.21
      # The job of every model needs these, and any build of OpenCV.
      - av==18.1.1
      - filelock
      - h5py
      - jaxtyping
      - numpy
      - pillow
      - pydantic>=2.10
      - scipy
      - tqdm
