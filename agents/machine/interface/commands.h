// The commands that act on this machine's cluster. docs/reference/cli.md describes their options
// and output.
#pragma once

#include "agents/machine/session/session.h"
#include "schemas/lib/options/options.h"

namespace kubus::machine::commands {

// A parsed command line. `options` must have --state, and all options of the verb.
struct Command {
  const OptionValues& options;
  const std::vector<std::string>& words;
  int& exit_code;  // of the process, if the command succeeds
};

// Writes the history with its Secrets to a file.
using SaveArchive = Status (*)(Session& session, const std::string& path);
// Imports an archive of images for all nodes.
using ImportImages = Status (*)(Session& session, const std::string& file);

// Each runs the verb of its name to the end, and prints its progress and result. kBadRequest: the
// command line is wrong. Call one per process, before any thread starts: they may fork, replace the
// process, or hold a lock until it ends.
Status run_backup(const Command& call, SaveArchive save);
Status run_restore(const Command& call, ImportImages import_images);
Status run_defaults(const Command& call);
Status run_down(const Command& call);
Status run_invite(const Command& call, Session& session);  // `node invite`
Status run_join(const Command& call);
Status run_member(const Command& call);
Status run_range(const Command& call);
Status run_rotate(const Command& call);
Status run_secrets(const Command& call);
Status run_status(const Command& call);
Status run_store(const Command& call);
Status run_stream(const Command& call);
Status run_token(const Command& call);
Status run_up(const Command& call);
Status run_upgrade(const Command& call);

// Declares an option for each setting: for `up`, or only a node's for `join`.
void declare_setting_options(Options* options, bool only_of_node = false);
// Returns the options that an existing cluster can't change, as in "--name, --node".
std::string fixed_options();
// Returns a Markdown table of all settings.
std::string settings_reference();
// Returns the default of `upgrade --port`.
uint16_t usual_programs_port();
// Returns --timeout; nullopt: no limit. kBadRequest: it is no duration.
Result<std::optional<bus::Duration>> timeout_in(const OptionValues& options);

// Connects as the administrator. kNotFound: there is no cluster; kUnavailable: it isn't running;
// kBadRequest: this machine is only a node.
Result<std::unique_ptr<Session>> open_running(const Layout& layout);
// The same for the cluster of --state, with its custom kinds.
Result<std::unique_ptr<Session>> open_session(const Command& call);

}  // namespace kubus::machine::commands
