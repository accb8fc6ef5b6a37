#include "cli/command/on_machine.h"

namespace kubus::cli::verb_join {
namespace {

void declare(Options* options) {
  options->text("token", "TOKEN", "Token that `kubus token create` printed").require();
  options->text("ca-hash", "HASH", "Hash of the cluster's certificate authority, sha256:…")
      .require();
  options->flag("control-plane", "Also run the control plane here; needs a token for that");
  options->text("key", "KEY", "Key that `kubus token create --control-plane` printed");
  options->text("behind-nat", "on|off",
                "Whether other machines reach this one only through WireGuard: behind NAT, or with "
                "a changing address (default: on if the cluster sees another address)");
  declare_setting_options(options, /*only_of_node=*/true);
  options->text("pool", "SIZE|PATH",
                "Give the node a pool for claims with snapshots: a file of that size, which a "
                "larger size grows, or a directory on btrfs");
  options->text("pool-sizes", "limits|reserved",
                "Whether the size of a claim only limits it, as in a new pool, or reserves three "
                "times as much of the pool");
  declare_start_options(options);
}

}  // namespace

extern const Verb kVerb{
    .name = "join",
    .group = VerbGroup::kCluster,
    .summary = "Make this machine a node of a cluster",
    .usage = {"join ADDRESS --token TOKEN --ca-hash HASH [options]"},
    .details =
        "`kubus token create` prints the command with its values. Afterwards `up`, `down` "
        "and `status` work on this machine's part of the cluster; with `--control-plane`, all "
        "verbs work here. With `--foreground`, a machine that has joined before only starts again.",
    .examples = {{"kubus join 10.0.0.1:6443 --token abc123.0123456789abcdef --ca-hash sha256:…"}},
    .declare = declare,
    .run = on_machine<run_join>,
};

}  // namespace kubus::cli::verb_join
