# The Debian package: what `make install` installs, with manual pages, shell completion and the manual.

# A rebuild of one version needs a higher number to be an upgrade for apt, such as 1.3.0+site1.
DEB_VERSION ?= $(VERSION)
DEB_SOURCE  := $(BUILD)/deb/pgvigil

deb: all
	@rm -rf $(BUILD)/deb $(BUILD)/pgvigil_*.deb
	@$(MAKE) --no-print-directory -s install-programs install-pgbouncer PREFIX=/usr DESTDIR=$(DEB_SOURCE)/root
	@deploy/debian/build $(DEB_SOURCE) '$(DEB_VERSION)'
	@mv $(BUILD)/deb/pgvigil_*.deb $(BUILD)/
	@ls $(BUILD)/pgvigil_*.deb
