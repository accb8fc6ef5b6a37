#include "cli/command/on_machine.h"
#include "cli/history/export.h"

namespace kubus::cli::verb_backup {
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
  options->text("users", "on|off",
                "Whether `kubus volume backup` and `fetch` can use this machine's destination "
                "(default: on from its first destination)");
  options->text("save-keys", "FOLDER", "Copy the keys that all backups need to this folder");
  options->flag("replace-key", "Encrypt the files of claims in later backups with a new key");
  options->text("verify", "BACKUP",
                "Prove that this backup, or the newest one at this destination, can be restored");
  options->text("keys", "FOLDER", "With --verify: the saved keys (default: those of the cluster)");
}

Status save(Session& session, const std::string& path) {
  return export_archive(session, {.path = path, .with_secrets = true, .progress = print_progress});
}

}  // namespace

extern const Verb kVerb{
    .name = "backup",
    .group = VerbGroup::kCluster,
    .summary = "Save all objects, their history and the files of claims, once or regularly",
    .usage = {"backup FILE", "backup --to DESTINATION [--volumes] [--every DURATION] [--keep N]",
              "backup --every off", "backup --users on|off",
              "backup [--replace-key] --save-keys FOLDER",
              "backup --verify BACKUP|DESTINATION [--keys FOLDER]"},
    .examples = {{"kubus backup /backup/monday.kubus"},
                 {"kubus backup --to offsite:bucket/kubus --volumes --every 6h --keep 28"},
                 {"kubus backup --save-keys /media/stick/kubus-keys"},
                 {"kubus backup --verify offsite:bucket/kubus --keys /media/stick/kubus-keys"},
                 {"kubus down && kubus restore /backup/monday.kubus --replace && kubus up"}},
    .declare = declare,
    .run = on_machine<run_backup, save>,
};

}  // namespace kubus::cli::verb_backup
