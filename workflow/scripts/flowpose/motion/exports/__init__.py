"""Writers of poses for biomechanics and animation (docs/exports.md)."""
