"""Improve the optical flow of one pair of frames, using the poses of the people as a guide.

Several alternative flow estimates, the *candidates*, are computed for each pixel. A small trained
network, the *fusion network*, sees how well each candidate matches the images and returns their
weighted mean.

The steps are these modules, in order:

1. `image_fusion`: improve the flow in the whole image.
2. `person_fusion`: improve the flow on a zoomed crop of each person, and paste it into the frame.
3. `edges`: align the edges of the flow with those of the image.

Steps 1 and 3 run only if the initial flow comes from DIS.

The modules that they use:

* `crops`: places the zoomed crops.
* `limbs`: draws the limbs of a pose, and their motion.
* `candidates`: computes the candidate flows.
* `features`: measures how well a candidate matches the images.
* `fusion`: applies the fusion network to a set of candidates.
"""
