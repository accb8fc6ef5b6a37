// Most components in one program. It runs as the component whose name it has, or as the CLI, which
// makes it the supervisor of a cluster: that starts components by fork() alone, so they share the
// memory that every program fills at its start (schemas, linked libraries).
#include <openssl/ssl.h>

#include <string_view>

#include "agents/machine/supervisor/contained.h"
#include "agents/machine/supervisor/title.h"
#include "cli/command/command_line.h"
#include "schemas/lib/schema/registry.h"

#define KUBUS_CONTAINED(name, function) int function(int, char**);
#include "compose/program/contained.inc"
#undef KUBUS_CONTAINED

namespace {

int run_cli(int argc, char** argv) {
  return kubus::cli::run_command_line({argv + 1, argv + argc});
}

}  // namespace

int main(int argc, char** argv) {
  using namespace kubus::machine;
  note_title(argc, argv);
#define KUBUS_CONTAINED(name, function) {name, function},
  contained_programs() = {
#include "compose/program/contained.inc"
      {"kubus", run_cli},
  };
#undef KUBUS_CONTAINED
  std::string_view path = argv[0];
  if (!path.ends_with("kubus")) {
    if (MainFunction function = find_contained(path)) return function(argc, argv);
  }
  // What every component needs: forked processes share it.
  kubus::schema::builtin_registry();
  OPENSSL_init_ssl(0, nullptr);
  return run_cli(argc, argv);
}
