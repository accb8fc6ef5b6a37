#include "cli/command/completion.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "cli/command/command_line.h"
#include "cli/command/kubectl.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/custom_info.h"
#include "services/common/host/os/files.h"

namespace kubus::cli {
namespace {

using Texts = std::vector<std::string>;

// The only object of each kind is named after its kind and the options of the request.
std::string completed(const std::string& line) {
  Texts arguments = split(line, ' ');
  if (line.ends_with(' ')) arguments.emplace_back();
  schema::Registry kinds(schema::builtin_registry());
  uint16_t number = schema::kFirstCustomNumber;
  kinds.put({schema::custom_kind(number, "example.com", "v1", "widgets", "Widget", true)});
  kinds.put({schema::custom_kind(++number, "example.com", "v1", "secrets", "Secret", true)});
  Completions found = complete(
      arguments, [&](const Texts&) -> const schema::Registry& { return kinds; },
      [](const schema::KindInfo& kind, const Texts& options) {
        std::string name = "my-" + kind.singular;
        for (const std::string& o : options) name += o;
        return Texts{name};
      });
  std::string out = found.files ? "FILES" : "";
  for (const std::string& word : found.words) out.append(out.empty() ? "" : " ").append(word);
  return out;
}

TEST(Completion, FollowsUsageAndOptions) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"des", "describe"},
      {"keep", ""},
      {"help hi", "history"},
      {"-n shop hi", "history"},
      {"-n ", "my-namespace"},
      {"rollout ", "history pause restart resume status undo"},
      {"rollout pause ", "deployment/"},
      {"rollout status deploy/", "deploy/my-deployment"},
      {"compose -f x.yaml d", "down"},
      {"get wid", "widgets"},
      {"get widgets.e", "widgets.example.com"},
      {"get secre", "secrets secrets.example.com"},
      {"get widgets ", "my-widget"},
      {"why widget.example.com/", "widget.example.com/my-widget"},
      {"get deplo", "deployments"},
      {"get pods,nod", "pods,nodecredentials pods,nodes"},
      {"-n shop get -l a=b po ", "my-pod-nshop"},
      {"get pods my-pod ", ""},
      {"get --state=/s --namespace=", "--namespace=my-namespace--state=/s"},
      {"get --sel", "--selector"},
      {"get -o ", "json jsonpath= name table wide yaml"},
      {"events -o ", "cloudevents diff json line"},
      {"history -o ", "diff json line"},
      {"delete --cascade=f", "--cascade=foreground"},
      {"create --dry-run=", "--dry-run=client --dry-run=server"},
      {"history deplo", "deployment/"},
      {"logs -f m", "my-pod"},
      {"exec -it web -- ", ""},
      {"apply -f ", "FILES"},
      {"drain ", "my-node"},
      {"node remove ", "my-node"},
      {"top pods ", "my-pod"},
      {"user create ann --role ", "admin cluster-admin edit view"},
      {"status ", ""}};
  for (const auto& [line, expected] : cases) EXPECT_EQ(completed(line), expected) << line;
}

TEST(Completion, OffersTheContextsOfTheKubeconfig) {
  std::string file = ::testing::TempDir() + "contexts-" + std::to_string(::getpid());
  ASSERT_TRUE(write_in_place(file, "contexts: [{name: ann@a}, {name: bob@b}]"));
  std::string command = "get --kubeconfig " + file;
  EXPECT_EQ(completed(command + " --context "), "ann@a bob@b");
  EXPECT_EQ(completed(command + " --context=bob@"), "--context=bob@b");
  ::unlink(file.c_str());
}

TEST(CommandLine, OptionsMayPrecedeTheVerb) {
  EXPECT_EQ(verb_first({"-n", "logs", "-A", "--context=x", "-oname", "get", "pods"}),
            (Texts{"get", "-n", "logs", "-A", "--context=x", "-oname", "pods"}));
  EXPECT_EQ(verb_first({"-n", "get"}), (Texts{"-n", "get"}));
}

TEST(Kubectl, ItsCommandCanBePasted) {
  EXPECT_TRUE(kubectl_has_option("get", "--show-kind"));
  EXPECT_FALSE(kubectl_has_option("history", "--as"));
  EXPECT_EQ(kubectl_command({"run", "--state", "/no such", "x", "--", "it's", "--state"}),
            "kubectl --kubeconfig '/no such/kubeconfig' run x -- 'it'\\''s' --state");
}

}  // namespace
}  // namespace kubus::cli
