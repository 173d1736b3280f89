"""The randomised system test; see docs/testing.md."""
