"""The metrics that measure the quality of a pose and an optical flow in one video sequence.

* `metric`: the classes for a metric's description and its values.
* `pose`: the pose metrics, such as MPJPE and the acceleration error.
* `flow`: the flow metrics, such as the end-point error (EPE).
* `sequence`: the list of all metrics, and the HDF5 file with one method's values in one sequence.
* `names`: only the names of the metrics, for code that must not import NumPy.
"""
