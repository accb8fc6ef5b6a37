optimize_less()
# The page is bundled, compressed and included by the assembler. It takes memory only once it is served.
set(sources ${CMAKE_SOURCE_DIR}/services/dashboard/page)
set(out ${CMAKE_BINARY_DIR}/gen/dashboard)
file(GLOB_RECURSE inputs CONFIGURE_DEPENDS ${sources}/src/*)
find_program(KUBUS_ESBUILD esbuild REQUIRED)
set(files index.html app.js app.css)
list(TRANSFORM files PREPEND ${out}/ OUTPUT_VARIABLE plain)
list(TRANSFORM plain APPEND .gz OUTPUT_VARIABLE compressed)
add_custom_command(OUTPUT ${compressed}
  COMMAND ${sources}/bundle ${out}
  COMMAND gzip --best --no-name --force ${plain}
  DEPENDS ${inputs} ${sources}/bundle ${sources}/index.html ${sources}/tsconfig.json ${KUBUS_ESBUILD}
  COMMENT "Bundling the dashboard" VERBATIM)
set(assembly "")
foreach(file ${files})
  string(MAKE_C_IDENTIFIER kubus_${file} name)
  string(APPEND assembly ".global ${name}_begin, ${name}_end\\n${name}_begin:\\n.incbin \\\"${out}/${file}.gz\\\"\\n${name}_end:\\n")
endforeach()
file(CONFIGURE OUTPUT ${out}/embed.c CONTENT "__asm__(\".section .rodata\\n@assembly@.previous\\n\");\n" @ONLY)
set_source_files_properties(${out}/embed.c PROPERTIES OBJECT_DEPENDS "${compressed}")
add_library(kubus_dashboard_files STATIC ${out}/embed.c)

component(dashboard DEPS kubus_dashboard_files kubus_http ZLIB::ZLIB Boost::json fmt::fmt)

add_test(NAME tidy_dashboard COMMAND ${CMAKE_SOURCE_DIR}/tests/tidy/dashboard)
set_tests_properties(tidy_dashboard PROPERTIES SKIP_RETURN_CODE 77)
