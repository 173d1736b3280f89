# Three applications from their packages. tests/applications/build builds both stages.
FROM debian:trixie-slim AS wagtail
ENV LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive
RUN apt-get update \
    && apt-get install -y --no-install-recommends python3-pip python3-psycopg gunicorn \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
COPY wheels /wheels
RUN pip install --break-system-packages --ignore-installed --no-index /wheels/* && wagtail start cms
WORKDIR /cms
COPY django_settings.py cms/settings/local.py
RUN echo 'INSTALLED_APPS.append("django.contrib.postgres")' >>cms/settings/base.py
USER 65534
CMD ["gunicorn", "--bind=:8000", "--threads=4", "cms.wsgi"]

FROM debian:trixie-slim AS applications
ENV LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive
RUN apt-get update \
    && echo 'redmine redmine/current-instances string ' | debconf-set-selections \
    && apt-get install -y --no-install-recommends dbconfig-no-thanks redmine-pgsql redmine puma \
    && cd /tmp && apt-get download miniflux && dpkg-deb -x miniflux_*.deb / \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* miniflux_*.deb
WORKDIR /usr/share/redmine
ENV RAILS_ENV=production SECRET_KEY_BASE=trial RAILS_LOG_TO_STDOUT=1
RUN mkdir -p /etc/redmine/default instances/default && ln -s /etc/redmine/default instances/default/config \
    && printf 'production:\n  adapter: postgresql\n' >config/database.yml \
    && echo 'gem "puma"' >Gemfile.local && bundle install --local
