# A template config for your own videos. Copy it, add `video`, `videos` or `sequences`, and run
#     snakemake --cores 2 --configfile mine.yaml
# See docs/own-video.md. config/README.md explains all keys, and lists the defaults of this preset.
preset: video
