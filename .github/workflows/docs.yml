# Publishes the manual on request. In the repository's settings, the source of Pages must be "GitHub Actions".
name: Manual

on: workflow_dispatch

permissions:
  contents: read
  pages: write
  id-token: write

concurrency: pages

jobs:
  publish:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: make docs
      - uses: actions/upload-pages-artifact@v3
        with:
          path: build-site
      - id: deployment
        uses: actions/deploy-pages@v4
