"""Writers of poses, flows and motion reports in the formats of other tools (docs/exports.md)."""
