optimize_less()
component(options DEPS kubus_base Boost::program_options)
target_compile_definitions(kubus_other_kinds PRIVATE "KUBUS_VERSION=\"${PROJECT_VERSION}\"")
