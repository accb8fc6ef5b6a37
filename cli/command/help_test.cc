#include "cli/command/help.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "schemas/lib/base/strings.h"

namespace kubus::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

TEST(Help, BeginsWithTheVerbsOfTheFirstDayAndNamesEachVerbOnce) {
  const std::string text = overview();
  EXPECT_THAT(text, HasSubstr("[options]\n\nStart here:\n  up "));
  for (const Verb* v : all_verbs()) {
    const std::string line = "\n  " + v->name + " ";
    EXPECT_EQ(text.contains(line), v->group != VerbGroup::kHidden) << v->name;
    EXPECT_EQ(text.find(line), text.rfind(line)) << v->name;
  }
}

TEST(Help, ASubcommandShowsOnlyItsOwnOptionsAndExamples) {
  const Verb& compose = *find_verb("compose");
  const std::string logs = help_of(compose, {"logs", "web"});
  for (const char* own : {"kubus compose logs [SERVICE…]", "--tail", "--filename", "logs -f web"})
    EXPECT_THAT(logs, HasSubstr(own));
  for (const char* other : {"--guard", "compose up"}) EXPECT_THAT(logs, Not(HasSubstr(other)));
  EXPECT_THAT(help_of(compose), HasSubstr("\n  logs "));
  EXPECT_THAT(help_of(compose), Not(HasSubstr("--tail")));
}

TEST(Help, AnOptionCanMeanSomethingElseInOneSubcommand) {
  const Verb& node = *find_verb("node");
  EXPECT_THAT(help_of(node, {"remove"}), HasSubstr("Also evict"));
  EXPECT_THAT(help_of(node, {"failover"}), HasSubstr("Also switch"));
  EXPECT_THAT(help_of(node, {"failover"}), Not(HasSubstr("Also evict")));
}

TEST(Help, EachSubcommandHasAFormAndNamesOnlyDeclaredOptions) {
  for (const Verb* v : all_verbs()) {
    const Options declared = options_of(*v);
    for (const Subcommand& one : v->subcommands) {
      const HelpTopic topic = topic_of(*v, one);
      EXPECT_FALSE(topic.usage.empty()) << topic.command;
      EXPECT_LE(one.summary.size(), 78U) << topic.command;
      std::vector<std::string> names = split(one.options + " " + v->shared_options, ' ');
      for (const auto& meaning : one.meanings) names.push_back(meaning.first);
      for (const std::string& name : names) {
        if (name.empty()) continue;
        EXPECT_EQ(std::ranges::count(declared.all(), name, &Option::name), 1) << name;
      }
    }
  }
}

TEST(Help, AnOptionOfAnotherSubcommandIsRefusedUnlessItIsIgnored) {
  const Verb& compose = *find_verb("compose");
  const auto given = options_of(compose).parse({"ps", "--index", "2", "-n", "shop"});
  const Status refused = check_subcommand_options(compose, *given);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message,
            "`compose ps` has no --index; it belongs to `kubus compose exec|cp`");
  EXPECT_TRUE(check_subcommand_options(compose, *given, "index"));
}

TEST(Help, ASubcommandOfBackupIsItsOptionButOneWordIsAFile) {
  const Verb& backup = *find_verb("backup");
  auto meant = [&](std::vector<std::string> typed) {
    return backup.rewrite(options_of(backup), std::move(typed));
  };
  EXPECT_THAT(meant({"verify", "--keys", "verify", "/b"}),
              ElementsAre("--verify", "/b", "--keys", "verify"));
  EXPECT_THAT(meant({"--replace-key", "save-keys", "k"}),
              ElementsAre("--save-keys", "k", "--replace-key"));
  EXPECT_THAT(meant({"verify", "--state", "s"}), ElementsAre("verify", "--state", "s"));
}

}  // namespace
}  // namespace kubus::cli
