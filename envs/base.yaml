# For snakemake --sdm conda: the environment of most rules, in the versions of requirements.txt.
channels:
  - conda-forge
dependencies:
  - python=3.12
  - pip
  - pip:
      - numpy==2.5.5
      - scipy==1.18.1
      - opencv-python-headless==5.1.0.95
      - av==18.1.1
      - ai-edge-litert==2.4.1
      - flatbuffers==26.12.11
      - backports-strenum==1.2.8
      - h5py==3.16.0
      - numcodecs==0.17.1
      - isal==1.9.1
      - cdflib==1.3.16
      - c3d==0.6.0
      - pandas==3.1.2
      - matplotlib==3.11.2
      - pillow==13.0.0
      - jaxtyping==0.3.11
      - jinja2==3.1.6
      - tabulate==0.10.0
      - tqdm==4.70.2
      - gdown==6.5.2
      - pooch==1.9.0
      - pydantic==2.14.4
      - filelock==4.7.0
