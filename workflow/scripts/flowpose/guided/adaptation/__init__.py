"""Improve the optical flow of one pair of frames, using the poses of the people as a guide.

Several *candidate* flows are computed for each pixel. A small trained network, the *fusion
network*, sees how well each candidate matches the images and returns their weighted mean. One such
choice is called a *round*.

The steps, which `guidance` runs in this order:

1. `image_fusion`: if the initial flow is from dense inverse search, improve it in the whole image.
2. `person_fusion`: improve the flow on a zoomed crop of each person, and paste it into the frame.
3. `edges`: after dense inverse search, align the edges of the flow with those of the image.

The modules that they use:

* `crops`: places the zoomed crops.
* `limbs`: draws the limbs of a pose, and their motion.
* `candidates`: computes the candidate flows.
* `features`: measures how well a candidate matches the images.
* `fusion`: runs one round of the fusion network.
"""
