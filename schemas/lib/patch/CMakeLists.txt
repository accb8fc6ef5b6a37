component(fieldset
  SRCS fieldset.cc fieldset_compact.cc fieldset_diff.cc schemaless.cc
  TESTS fieldset_test.cc
  DEPS kubus_base kubus_schema Boost::json)
component(patch
  SRCS patch.cc strategic.cc ownership.cc owned_fields.cc apply.cc rollback.cc stale_defaults.cc table_patch.cc
  TESTS golden_test.cc hostile_test.cc ownership_test.cc patch_test.cc rollback_test.cc stale_defaults_test.cc strategic_test.cc
    table_patch_test.cc
  DEPS kubus_fieldset kubus_codec
  TEST_DEPS kubus_validation)
