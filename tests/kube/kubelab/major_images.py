"""The two PostgreSQL images of a major upgrade."""
from lab.docker import docker, run

from . import images
from .checkout import ROOT

OLD, NEW = "pgvigil/postgres:17.10-conda", "pgvigil/postgres:18.6-conda-debian"


def provide_images():
    """Like an official image, the new one has Debian's libraries and no other version. conda-forge's programs,
    unlike Debian's, also need their files at the original prefix."""
    setup, both = ROOT / "scripts/setup", "pgvigil/postgres:17-and-18"
    run(str(setup / "postgres_image.sh"), "17.10", OLD, timeout=600)
    run(str(setup / "postgres_image.sh"), "18.6", both, "pgvigil/postgres", timeout=600)
    prefix = run(str(setup / "conda.sh"), "postgresql=17.10")
    docker("build", "-t", NEW, "-", timeout=300, stdin=f"""FROM {both}
        USER root
        ENV PGHOST=/var/run/postgresql
        RUN rm -r /usr/*/postgresql/17 && ln -s /usr/pgsql-previous/root/usr/lib/postgresql/17 '{prefix}'""")
    images.load([OLD, NEW])
