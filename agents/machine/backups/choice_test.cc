#include "agents/machine/backups/choice.h"

#include <gtest/gtest.h>

#include <cctype>

#include "agents/machine/backups/names.h"

namespace kubus::machine {
namespace {

// A backup for each text, the oldest first. A letter is a claim, in upper case if it is torn. A
// star marks the backup of a user.
FoundBackups found_backups(const std::vector<std::string>& texts) {
  FoundBackups out;
  for (const std::string& text : texts) {
    FoundBackup backup{"/to/" + backup_name("c", std::ssize(out)), {}};
    for (const char letter : text) {
      if (letter == '*') {
        backup.path.erase(backup.path.rfind('.'));
        continue;
      }
      SavedClaim saved{"shop", std::string(1, static_cast<char>(std::tolower(letter)))};
      if (std::isupper(letter) != 0)
        saved.consistency = {backups::Reading::kChanged, backups::Database::kPostgres};
      backup.claims.push_back(saved);
    }
    out.push_back(backup);
  }
  return out;
}

// Returns the index of the choice for the claim "a", and that of the newer torn backup, if any.
std::string choice_of(const std::vector<std::string>& texts, size_t verified,
                      const std::set<std::string>& companions = {}) {
  const FoundBackups found = found_backups(texts);
  const BackupChoice choice = choose_backup(found, {"shop", "a", companions, found[verified].path});
  std::string out = std::to_string(time_of_backup(choice.backup).value_or(-1));
  if (const auto newer = time_of_backup(choice.newer_torn)) out += " " + std::to_string(*newer);
  return out;
}

TEST(BackupChoice, IsTheNewestSoundOneAndNamesANewerTornOne) {
  EXPECT_EQ(choice_of({"a", "a"}, 1), "1");
  EXPECT_EQ(choice_of({"a", "a", "A", "A"}, 3), "1 3");
  EXPECT_EQ(choice_of({"A", "A"}, 1), "1");
  EXPECT_EQ(choice_of({"a", "A", "a*"}, 1), "2");
  EXPECT_EQ(choice_of({"a", "A*"}, 0), "0 1");
}

TEST(BackupChoice, AcceptsChangedFilesThatAreNoDatabase) {
  FoundBackups found = found_backups({"a", "a"});
  found[1].claims[0].consistency = {backups::Reading::kChanged};
  EXPECT_EQ(choose_backup(found, {"shop", "a", {}, found[1].path}).backup, found[1].path);
}

TEST(BackupChoice, KeepsTheClaimsOfAPodTogether) {
  EXPECT_EQ(choice_of({"ab", "aB"}, 1, {"a", "b"}), "0 1");
  EXPECT_EQ(choice_of({"ab", "aB"}, 1), "1");
  EXPECT_EQ(choice_of({"aB", "aB", "AB"}, 2, {"a", "b"}), "1 2");
  EXPECT_EQ(choice_of({"ab", "ab*", "a*"}, 0, {"a", "b"}), "1");
}

TEST(BackupChoice, ReliesOnTheRecord) {
  EXPECT_EQ(choice_of({"a", "a"}, 0), "0");
  const FoundBackups found = found_backups({"a", "A"});
  EXPECT_EQ(choose_backup(found, {"shop", "a", {}, "/unreachable"}).backup, "/unreachable");
  EXPECT_EQ(choose_backup(found, {"shop", "a"}).backup, found[0].path);
  EXPECT_EQ(choose_backup(found, {"bank", "a"}).backup, "");
}

TEST(BackupChoice, FindsASoundBackupAfterAnyNumberOfTornOnes) {
  BackupManifests all;
  for (const FoundBackup& backup : found_backups({"a", "a", "A", "A", "A"})) {
    BackupManifest& manifest = all[std::to_string(all.size())];
    manifest.claims = backup.claims;
    manifest.claims[0].snapshot = "0123abcd";
  }
  EXPECT_EQ(outdated_volume_backups(all, "4", 1), (std::vector<std::string>{"3", "2", "0"}));
  all["5"].claims = {{.ns = "shop", .name = "a", .error = "its node is down"}};
  EXPECT_EQ(outdated_volume_backups(all, "5", 1), (std::vector<std::string>{"3", "2", "0"}));
}

}  // namespace
}  // namespace kubus::machine
