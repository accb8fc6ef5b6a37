#include "cli/command/on_machine.h"
#include "cli/images/importing.h"

namespace kubus::cli::verb_restore {
namespace {

void declare(Options* options) {
  options->text("to", "POINT",
                "Restore the state at this revision, time or age before the backup (default: the "
                "newest)");
  options->flag(
      "replace",
      "Restore although the cluster has a state, or a claim has files; they are set aside");
  options->flag("volumes", "In the running cluster: restore the files of all claims");
  options->text("claim", "NAME", "In the running cluster: restore the files of this claim");
  options->text("from", "[NAMESPACE/]CLAIM",
                "With --claim: fill it with the files that the backup has of this other claim");
  options->text("lost", "NODE",
                "Restore the claims of this removed node on others, by default from their newest "
                "sound backups");
  options->text("namespace,n", "NAME", "With --claim: its namespace", "default");
  options->list("node", "OLD=NEW",
                "Move the claims of the node OLD to the node NEW; NEW alone: of all other nodes");
  options->text("keys", "FOLDER", "The keys that `kubus backup save-keys` has saved");
  options->flag("without-secrets",
                "Restore although a key is lost; the Secrets that need it are empty");
  options->flag("partial", "With --claim: if some files can't be restored, take the others");
  options->flag("trial", "Run the backup as a trial, which has no effect outside itself");
  options->list("allow", "RANGE", "With --trial: IPv4 addresses outside that Pods may reach");
  options->list("image", "FILE", "With --trial: import this image file");
  options->list("registry-mirror", "REGISTRY=URL",
                "With --trial: as for `up`, in place of the cluster's mirrors. off: none");
  options->list("registry-ca", "REGISTRY=FILE", "With --trial: likewise");
  options->list("registry-http", "REGISTRY", "With --trial: likewise");
}

}  // namespace

extern const Verb kVerb{
    .name = "restore",
    .group = VerbGroup::kCluster,
    .summary = "Restore a stopped cluster from a backup, or claims' files; or try a backup",
    .usage = {"restore FILE [--keys FOLDER] [--to POINT] [--replace]",
              "restore FILE|DESTINATION --trial [--keys FOLDER] [--allow RANGE]… [--image FILE]…",
              "restore FILE --volumes [--node OLD=NEW]… [--replace]",
              "restore [FILE] --lost NODE [--node NEW]",
              "restore FILE --claim NAME [-n NAMESPACE] [--from CLAIM] [--node NEW] [--replace]"},
    .details =
        "FILE can also be REMOTE:PATH of rclone. The files of claims need a backup that was taken "
        "with `--volumes`, at its destination. The state directory of a trial is that of the "
        "cluster with `-trial` at its end, unless --state names another.",
    .examples = {{"kubus restore offsite:kubus --trial --keys /media/stick/kubus-keys"},
                 {"kubus restore monday.kubus --to 2026-11-30T09:15:00Z --replace"},
                 {"kubus restore offsite:kubus/default-5c1e07aa-20261130T091500Z.kubus --volumes "
                  "--node old=new"}},
    .declare = declare,
    .run = on_machine<run_restore, import_archive>,
};

}  // namespace kubus::cli::verb_restore
