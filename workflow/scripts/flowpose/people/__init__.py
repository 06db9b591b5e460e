"""The result of a method, as users and exports get it.

* `person` holds one person's final pose, joint angles and uncertainties.
* `scene` puts all people on a common ground.
* `retargeting` converts a pose back to its estimator's skeleton.
* `writers` lists the export formats.
"""
