# The conda environment for with_mediapipe.py. MediaPipe's package needs an older NumPy than
# flowpose installs, so it cannot share flowpose's environment.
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
      # flowpose needs the following packages in the environment of any model, to decode the video
      # and to save the results. It also needs OpenCV, which MediaPipe installs here.
      - av==19.2.0
      - filelock
      - h5py
      - jaxtyping
      - numpy
      - pillow
      - pydantic>=2.10
      - scipy
      - tqdm
