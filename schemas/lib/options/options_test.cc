#include "schemas/lib/options/options.h"

#include <gtest/gtest.h>

namespace kubus {
namespace {

using Words = std::vector<std::string>;

Options sample() {
  Options out;
  out.flag("help,h", "Show this help");
  out.text("namespace,n", "NAME", "Namespace", "default");
  out.flag("dry-run", "Change nothing");
  out.on_by_default("wait", "Wait until the objects are gone");
  out.number("port", "PORT", "Port of the API", 6443).range(0, 65535);
  out.number("tail", "N", "Last N lines");
  out.list("filename,f", "FILE", "File, folder or -");
  out.list("may", "RIGHT", "Rights").take_several();
  return out;
}

std::string refusal(const Words& words) {
  auto values = sample().parse(words);
  return values ? "accepted" : values.error().message;
}

TEST(Options, DefaultsApplyWhereNothingIsGiven) {
  auto v = sample().parse({});
  ASSERT_TRUE(v) << v.error().message;
  EXPECT_EQ(v->text("namespace"), "default");
  EXPECT_FALSE(v->given("namespace"));
  EXPECT_TRUE(v->has("namespace"));
  EXPECT_FALSE(v->flag("dry-run"));
  EXPECT_TRUE(v->flag("wait"));
  EXPECT_EQ(v->number("port"), 6443);
  EXPECT_FALSE(v->has("tail"));
  EXPECT_FALSE(v->has("unknown"));
  EXPECT_TRUE(v->list("filename").empty());
}

TEST(Options, WordsAndOptionsMayBeMixed) {
  auto v = sample().parse({"pods", "-n", "shop", "web", "--dry-run", "-f", "a", "--filename=b",
                           "--tail", "-1", "--wait=false", "--", "--port"});
  ASSERT_TRUE(v) << v.error().message;
  EXPECT_EQ(v->words(), (Words{"pods", "web", "--port"}));
  EXPECT_EQ(v->text("namespace"), "shop");
  EXPECT_TRUE(v->given("namespace"));
  EXPECT_TRUE(v->flag("dry-run"));
  EXPECT_FALSE(v->flag("wait"));
  EXPECT_EQ(v->number("tail"), -1);
  EXPECT_EQ(v->list("filename"), (Words{"a", "b"}));
}

TEST(Options, ASwitchLeavesTheNextWordAlone) {
  auto v = sample().parse({"delete", "--wait", "pods", "web"});
  ASSERT_TRUE(v) << v.error().message;
  EXPECT_EQ(v->words(), (Words{"delete", "pods", "web"}));
  EXPECT_TRUE(v->flag("wait"));
  v = sample().parse({"--wait", "false", "web"});
  ASSERT_TRUE(v) << v.error().message;
  EXPECT_EQ(v->words(), Words{"web"});
  EXPECT_FALSE(v->flag("wait"));
}

TEST(Options, TakeTheFormsOfKubectl) {
  Options options = sample();
  options.flag("check,c", "Check").value = "client|server";
  auto v = options.parse({"-cn=shop", "--dry-run=false", "--check=client", "-f=a=b", "--", "-n=x"});
  ASSERT_TRUE(v) << v.error().message;
  EXPECT_EQ(v->text("namespace"), "shop");
  EXPECT_FALSE(v->flag("dry-run"));
  EXPECT_TRUE(v->flag("check"));
  EXPECT_EQ(v->text("check"), "client");
  EXPECT_EQ(v->list("filename"), Words{"a=b"});
  EXPECT_EQ(v->words(), Words{"-n=x"});
  EXPECT_TRUE(options.parse({"--dry-run=true"})->flag("dry-run"));
  EXPECT_FALSE(options.parse({"--check=none"})->flag("check"));
  EXPECT_EQ(refusal({"--dry-run=none"}), "--dry-run takes true or false, not \"none\"");
}

TEST(Options, AMistypedOneGetsASuggestion) {
  EXPECT_EQ(refusal({"--namepsace=a"}),
            "unrecognised option '--namepsace'; did you mean \"--namespace\"?");
  EXPECT_EQ(refusal({"--zebra"}), "unrecognised option '--zebra'");
}

TEST(Options, TheLastValueCounts) {
  auto v = sample().parse({"-n", "a", "--port", "1", "-n", "b", "--port=2"});
  ASSERT_TRUE(v) << v.error().message;
  EXPECT_EQ(v->text("namespace"), "b");
  EXPECT_EQ(v->number("port"), 2);
}

TEST(Options, SwitchesTakeTheUsualWordsForTrueAndFalse) {
  for (const char* off : {"--wait=false", "--wait=no", "--wait=Off", "--wait=0"}) {
    auto v = sample().parse({off});
    ASSERT_TRUE(v) << v.error().message;
    EXPECT_FALSE(v->flag("wait")) << off;
  }
  for (const char* on : {"--wait", "--wait=TRUE", "--wait=yes", "--wait=on", "--wait=1"}) {
    auto v = sample().parse({on});
    ASSERT_TRUE(v) << v.error().message;
    EXPECT_TRUE(v->flag("wait")) << on;
  }
}

TEST(Options, AListMayTakeSeveralWords) {
  auto v = sample().parse({"create", "x", "--may", "get:pods", "watch:pods", "--dry-run", "y"});
  ASSERT_TRUE(v) << v.error().message;
  EXPECT_EQ(v->list("may"), (Words{"get:pods", "watch:pods"}));
  EXPECT_EQ(v->words(), (Words{"create", "x", "y"}));
}

TEST(Options, RefusalsNameTheOption) {
  EXPECT_EQ(refusal({"--port", "http"}), "--port takes a number from 0 to 65535, not \"http\"");
  EXPECT_EQ(refusal({"--port", "65536"}), "--port takes a number from 0 to 65535, not \"65536\"");
  EXPECT_EQ(refusal({"--tail", "1x"}), "--tail takes a number, not \"1x\"");
  EXPECT_EQ(refusal({"--wait=maybe"}), "--wait takes true or false, not \"maybe\"");
  for (const char* unknown : {"--nothing", "--word"})
    EXPECT_NE(refusal({unknown}).find(unknown), std::string::npos);
  EXPECT_NE(refusal({"--namespace"}).find("--namespace"), std::string::npos);
}

TEST(Options, RequiredOptionsMustBeGivenUnlessHelpIsAskedFor) {
  Options o = sample();
  o.text("for", "CONDITION", "Condition to wait for").require();
  auto v = o.parse({});
  ASSERT_FALSE(v);
  EXPECT_EQ(v.error().message, "--for is required");
  EXPECT_TRUE(o.parse({"--help"}));
  EXPECT_TRUE(o.parse({"--for", "delete"}));
}

TEST(Options, HelpFitsATerminal) {
  std::string help = sample().help();
  EXPECT_NE(help.find("  -n, --namespace NAME        Namespace (default: default)\n"),
            std::string::npos)
      << help;
  EXPECT_NE(help.find("      --wait=false "), std::string::npos) << help;
  Options o;
  o.text("a-name-that-is-very-long", "VALUE", std::string(200, 'x') + " " + std::string(40, 'y'));
  EXPECT_NE(o.help().find("VALUE\n" + std::string(30, ' ') + "x"), std::string::npos) << o.help();
}

}  // namespace
}  // namespace kubus
