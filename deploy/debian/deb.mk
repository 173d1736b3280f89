# The Debian package: what `make install` installs, with etcd, manual pages, shell completion and the manual.

# A rebuild of one version needs a higher number to be an upgrade for apt, such as 1.3.0+site1.
DEB_VERSION ?= $(VERSION)
DEB_SOURCE  := $(BUILD)/deb/pgvigil

# The etcd of the images. Never that of ETCD=3.6, because an upgrade of the package would move clusters to it permanently.
DEB_ETCD := $(DEB_SOURCE)/root/usr/lib/pgvigil/etcd
ifeq ($(PGVIGIL_NATIVE),1)
PRINT_ETCD = folder=$$(scripts/setup/etcd.sh 3.5) && cat "$$folder/etcd"
else
PRINT_ETCD = ETCD=3.5 REFRESH= scripts/setup/images.sh etcd >&2 && docker run --rm --network none --entrypoint cat pgvigil/etcd /usr/local/bin/etcd
endif

deb: all
	@rm -rf $(BUILD)/deb $(BUILD)/pgvigil_*.deb
	@$(MAKE) --no-print-directory -s install-programs install-pgbouncer PREFIX=/usr DESTDIR=$(DEB_SOURCE)/root
	@($(PRINT_ETCD)) >$(DEB_ETCD) && chmod 0755 $(DEB_ETCD)
	@install -m 0644 deploy/etcd/COPYRIGHT $(DEB_SOURCE)/root/usr/share/doc/pgvigil/copyright.etcd
	@install -m 0644 deploy/etcd/3.5/go.mod $(DEB_SOURCE)/root/usr/share/doc/pgvigil/etcd.go.mod
	@deploy/debian/build $(DEB_SOURCE) '$(DEB_VERSION)'
	@mv $(BUILD)/deb/pgvigil_*.deb $(BUILD)/
	@ls $(BUILD)/pgvigil_*.deb
