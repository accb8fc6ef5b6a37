#include <fmt/format.h>

#include "cli/command/on_machine.h"
#include "cli/history/export.h"

namespace kubus::cli::verb_backup {

extern const Verb kVerb;

namespace {

void declare(Options* options) {
  options->text("to", "DESTINATION",
                "Save it under a name with the time: in a directory, or at REMOTE:PATH of rclone");
  options->text("every", "DURATION",
                "With --to: repeat this from now on, as in 6h. off: stop that");
  options
      ->number("keep", "N", "With --to: delete all but the newest N backups of this cluster there")
      .range(1, INT32_MAX);
  options->text("define", "NAME",
                "With --to: make it this machine's destination for the schedule with that name "
                "(default with --every: the machine's name)");
  options->flag("volumes", "With --to: also save the files of the local claims on all nodes");
  options->text("claim-timeout", "DURATION",
                "With --volumes: the longest time for the files of one claim, and for the commands "
                "before and after them (default: 4h)");
  options->text("verify", "BACKUP", "The same as `backup verify BACKUP`");
  options->text("save-keys", "FOLDER", "The same as `backup save-keys FOLDER`");
  options->text("users", "on|off", "The same as `backup users on|off`");
  options->flag("replace-key", "Encrypt the files of claims in later backups with a new key");
  options->text("keys", "FOLDER", "The saved keys (default: those of the cluster)");
}

// Turns a subcommand into the option of its name. A single word is always a file, even `verify`.
std::vector<std::string> as_option(const Options& options, std::vector<std::string> arguments) {
  const auto given = options.parse(arguments);
  if (!given || given->flag("help") || given->words().size() != 2) return arguments;
  const std::vector<std::string>& words = given->words();
  if (find_subcommand(kVerb, words[0]) == nullptr) return arguments;
  std::vector<std::string> out{"--" + words[0], words[1]};
  for (const Option& o : options.all()) {
    if (!given->given(o.name)) continue;
    if (o.type != Option::Type::kFlag) {
      out.insert(out.end(), {"--" + o.name, given->text(o.name)});
    } else if (given->flag(o.name)) {
      out.push_back("--" + o.name);
    }
  }
  return out;
}

Status save(Session& session, const std::string& path) {
  if (find_subcommand(kVerb, path) != nullptr) {
    fmt::print(stderr,
               "warning: this saves a backup in the file {0}. The subcommand needs an argument; "
               "see `kubus help backup {0}`\n",
               path);
  }
  return export_archive(session, {.path = path, .with_secrets = true, .progress = print_progress});
}

}  // namespace

extern const Verb kVerb{
    .name = "backup",
    .group = VerbGroup::kCluster,
    .summary = "Save all objects, their history and the files of claims, once or regularly",
    .usage = {"backup FILE", "backup --to DESTINATION [--volumes] [--every DURATION] [--keep N]",
              "backup --every off", "backup verify BACKUP|DESTINATION [--keys FOLDER]",
              "backup save-keys FOLDER [--replace-key]", "backup users on|off"},
    .examples = {{"kubus backup /backup/monday.kubus"},
                 {"kubus backup --to offsite:bucket/kubus --volumes --every 6h --keep 28"},
                 {"kubus backup save-keys /media/stick/kubus-keys"},
                 {"kubus backup verify offsite:bucket/kubus --keys /media/stick/kubus-keys"},
                 {"kubus down && kubus restore /backup/monday.kubus --replace && kubus up"}},
    .declare = declare,
    .run = on_machine<run_backup, save>,
    .subcommands = {{"verify",
                     "Prove that a backup, or the newest one at a destination, can be restored",
                     "keys"},
                    {"save-keys", "Copy the keys that all backups need to a folder", "replace-key"},
                    {"users",
                     "Let `kubus volume backup` and `fetch` use this machine's destination, or not",
                     "", "That is on from the machine's first destination."}},
    .rewrite = as_option,
};

}  // namespace kubus::cli::verb_backup
