"""A pgvigil cluster of containers or processes on this machine, for the demo and the integration tests."""
