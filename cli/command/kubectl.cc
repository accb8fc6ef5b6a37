#include "cli/command/kubectl.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <map>

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/words.h"
#include "services/common/host/os/files.h"

namespace kubus::cli {
namespace {

// The lists are of kubectl 1.34, with spaces between their words.
constexpr std::string_view kKubectlVerbs =
    "alpha api-resources api-versions attach auth autoscale certificate cluster-info config cp "
    "debug explain expose kustomize plugin proxy replace run";
constexpr std::string_view kKubectlGlobalOptions =
    "--as --as-group --as-uid --cache-dir --certificate-authority --client-certificate "
    "--client-key --cluster --insecure-skip-tls-verify -n --namespace --request-timeout -s "
    "--server --tls-server-name --token --user -v --v --warnings-as-errors";

// Options that several verbs have, and those verbs.
const std::map<std::string_view, std::string_view>& kubectl_options() {
  static const std::map<std::string_view, std::string_view> kAll = {
      {"-f --filename",
       "annotate delete describe diff edit exec get label patch rollout scale set wait"},
      {"-k --kustomize -R --recursive", "annotate describe edit get label patch rollout scale set"},
      {"-o --output --template --show-managed-fields --allow-missing-template-keys",
       "annotate apply create delete edit events get label patch rollout scale set taint version "
       "wait"},
      {"--dry-run", "annotate cordon drain label rollout scale taint uncordon"},
      {"--field-manager", "annotate create edit label patch rollout set taint"},
      {"-l --selector", "create rollout scale"},
      {"--all --timeout", "apply delete scale"},
      {"--chunk-size", "describe drain events get"},
      {"--local", "annotate label patch set wait"},
      {"--list --resource-version", "annotate label scale"},
      {"--no-headers", "events top"},
      {"--sort-by", "top"},
      {"--validate", "apply create edit taint"},
      {"--raw", "create delete get"},
      {"-w --watch", "events rollout"},
      {"--pod-running-timeout", "exec logs port-forward"},
      {"--output-patch --save-config --subresource --windows-line-endings", "edit"},
      {"-c --containers -e --env --from --keys --limits --list --overwrite --prefix --requests",
       "set"},
      {"--cascade --force --grace-period --overwrite --subresource --wait", "apply"},
      {"--edit --save-config", "create"},
      {"-i --interactive", "delete"},
      {"--show-events", "describe"},
      {"--disable-eviction --skip-wait-for-delete-timeout", "drain"},
      {"--for --types", "events"},
      {"-q --quiet", "exec"},
      {"--ignore-not-found -L --label-columns --output-watch-events --server-print --show-kind "
       "--subresource --watch-only",
       "get"},
      {"--all-containers --all-pods --ignore-errors --max-log-requests --since-time", "logs"},
      {"--field-selector --show-capacity --show-swap --sum", "top"}};
  return kAll;
}

bool lists(std::string_view words, std::string_view word) {
  return word.find(' ') == std::string_view::npos &&
         fmt::format(" {} ", words).find(fmt::format(" {} ", word)) != std::string::npos;
}

}  // namespace

bool kubectl_has_verb(std::string_view verb) {
  return lists(kKubectlVerbs, verb);
}

bool kubectl_has_option(std::string_view verb, std::string_view option) {
  return std::ranges::any_of(kubectl_options(), [&](const auto& row) {
    return lists(row.second, verb) &&
           (lists(row.first, option) || lists(kKubectlGlobalOptions, option));
  });
}

std::string kubectl_only_part(std::string_view verb, const OptionValues& options) {
  constexpr std::string_view kGenerators =
      "clusterrole clusterrolebinding configmap cm cronjob cj deployment deploy ingress ing job "
      "namespace ns poddisruptionbudget pdb priorityclass pc quota resourcequota role rolebinding "
      "secret service svc serviceaccount sa token";
  const std::vector<std::string>& words = options.words();
  if (verb == "create" && !words.empty() && lists(kGenerators, words[0]) && !exists(words[0]))
    return fmt::format("create {}", words[0]);
  if (verb == "set" && !words.empty() &&
      lists("env resources sa selector serviceaccount subject", words[0]))
    return fmt::format("set {}", words[0]);
  if (verb != "get" && verb != "apply") return "";
  std::string format = options.text("output").substr(0, options.text("output").find('='));
  constexpr std::string_view kFormats =
      "custom-columns custom-columns-file go-template go-template-file template templatefile "
      "jsonpath-as-json jsonpath-file kyaml";
  return lists(kFormats, format) ? fmt::format("-o {}", format) : "";
}

std::string kubectl_command(const std::vector<std::string>& arguments) {
  std::string rest, state;
  bool names_cluster = false, only_words = false;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& word = arguments[i];
    only_words |= word == "--";
    std::string option = only_words ? "" : word.substr(0, word.find('='));
    names_cluster |= option == "--kubeconfig" || option == "--context";
    if (option != "--state") {
      rest.append(" ").append(for_shell(word));
    } else if (option != word) {
      state = word.substr(option.size() + 1);
    } else if (++i < arguments.size()) {
      state = arguments[i];
    }
  }
  bool local = !state.empty() || (!names_cluster && (std::getenv("KUBUS_STATE") != nullptr ||
                                                     std::getenv("KUBECONFIG") == nullptr));
  std::string kubeconfig = layout_of(state).kubeconfig();
  if (!local || (state.empty() && !exists(kubeconfig))) return fmt::format("kubectl{}", rest);
  return fmt::format("kubectl --kubeconfig {}{}", for_shell(kubeconfig), rest);
}

}  // namespace kubus::cli
