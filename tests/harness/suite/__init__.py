"""What the pytest suites share: shards, timeouts, and the results of each commit. tests/conftest.py connects them."""
