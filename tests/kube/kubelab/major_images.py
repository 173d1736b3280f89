"""The PostgreSQL images of major upgrades."""
from pathlib import Path

from lab.docker import docker, run

from . import images
from .checkout import ROOT

OLD, NEW = "pgvigil/postgres:17.10-conda", "pgvigil/postgres:18.6-conda-debian"
NEWEST = "pgvigil/postgres:19-debian"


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


def provide_19():
    """The sidecar's second tag, and version 19. That has later libraries, but must pass for the old image's system."""
    provide_images()
    setup = ROOT / "scripts/setup"
    run("env", "PG=19", str(setup / "images.sh"), "node-base", timeout=900)
    prefix = run(str(setup / "conda.sh"), "postgresql=18.6")
    parents = " ".join(map(str, Path(prefix).parents))
    docker("build", "-t", NEWEST, "-", timeout=300, stdin=f"""FROM pgvigil/node-base:pg19
        USER root
        COPY --from={NEW} /usr/lib/os-release /usr/lib/
        RUN rm -r /usr/*/postgresql/17 && mkdir -p '{Path(prefix).parent}' && chmod a+x {parents} \\
            && ln -s /usr/pgsql-previous/root/usr/lib/postgresql/18 '{prefix}'
        ENTRYPOINT []""")
    run("env", "PGBACKREST=testing", str(setup / "images.sh"), "pgbackrest", timeout=900)
    sidecar = images.own()["sidecar"]
    docker("build", "-t", f"{sidecar}-newer-pgbackrest", "-", timeout=300, stdin=f"""FROM {sidecar}
        COPY --from=pgvigil/pgbackrest:testing /opt/pgbackrest /opt/pgbackrest""")
    images.load([NEWEST, f"{sidecar}-newer-pgbackrest"])
