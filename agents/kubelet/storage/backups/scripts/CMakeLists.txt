# Each script becomes a constant, such as kRedisScript, which ../database_commands.cc includes.
set(constants "")
foreach(name Common Mysql Postgres Redis Remove)
  string(TOLOWER ${name}.sh file)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(READ ${file} text)
  string(APPEND constants "constexpr std::string_view k${name}Script = R\"script(${text})script\";\n")
endforeach()
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/agents/kubelet/storage/backups/scripts/scripts.inc CONTENT "@constants@" @ONLY)
