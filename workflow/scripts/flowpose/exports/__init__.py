"""Writers of poses and flows in the formats of other tools (docs/exports.md)."""
