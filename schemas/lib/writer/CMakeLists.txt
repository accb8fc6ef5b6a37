component(writer DEPS kubus_object kubus_codec kubus_table kubus_versions PkgConfig::ZSTD)
