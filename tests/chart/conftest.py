"""The chart's checks need Helm, but no cluster."""
import os

import pytest

from kubelab.release import CHART, Release


class Offline(Release):
    """A release with an empty kubeconfig, for helm commands that need no API server."""

    def __init__(self):
        super().__init__(os.devnull)

    def make_namespace(self):
        pass

    def render(self, values):
        return self.helm("template", "variant", CHART, *self._value_words(values))


@pytest.fixture
def release():
    return Offline()
