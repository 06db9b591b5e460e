"""Find and decode videos. A folder of images or a list of arrays can stand in for a video.

In the order in which a video passes through them:

* `search` and `file_names`: find the videos in a folder, hash them, and name their results.
* `snapshot`: notice that a video has changed.
* `decoder` and `index`: decode a file with PyAV, find its timestamps, and check it for damage.
* `decoding`: open a video, and read selected frames as images. `image_folder` and `image_array`
  offer the same interface for images, `image_file` reads one image, and `rotation` applies the
  setting `rotate`.
* `conversion` and `hdr`: convert a decoded frame to RGB. `bit_depth` scales images to 8 bits.
* `proxy`: keep small copies of the frames of a large video.
* `source`: decode frames again later, for a model or for drawing.
"""
