#include "services/history/explanation/cause/evidence.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"
#include "services/common/host/image/containerd_errors.h"

namespace kubus::explanation {
namespace {

struct Weight {
  Strength strength = Strength::kNone;
  std::string evidence = {};
  bool needs_contrast = false;
};

// Returns the lines of one value that the other lacks, without comments.
std::string lines_only_in(const std::optional<boost::json::value>& one,
                          const std::optional<boost::json::value>& other) {
  std::vector<std::string> theirs = split(other ? bare_text(*other) : "", '\n');
  std::ranges::sort(theirs);
  std::string out;
  for (const std::string& line : split(one ? bare_text(*one) : "", '\n')) {
    if (!trimmed(line).starts_with("# ") && !std::ranges::binary_search(theirs, line))
      out.append(out.empty() ? "" : "\n").append(line);
  }
  return out;
}

// Returns the first and the last line, from 1 on, in which a file differs from its earlier version.
std::pair<size_t, size_t> changed_lines(const std::string& before, const std::string& after) {
  std::vector<std::string> was = split(before, '\n'), now = split(after, '\n');
  auto first = static_cast<size_t>(std::ranges::mismatch(now, was).in1 - now.begin()) + 1;
  auto same = std::mismatch(now.rbegin(), now.rend(), was.rbegin(), was.rend()).first;
  return {first, std::max(first, static_cast<size_t>(now.rend() - same))};
}

// Weighs one field of a change.
class Scales {
 public:
  Scales(const Case& problem, const Clues& clues, const Program& program, const Suspect& suspect,
         const inquiry::FieldChange& field)
      : problem_(problem),
        clues_(clues),
        program_(program),
        suspect_(suspect),
        field_(field),
        resource_(suspect.change.object.kind->builtin_resource()),
        plain_(field_path::without_brackets(field.path)),
        added_(lines_only_in(field.after, field.before)),
        removed_(lines_only_in(field.before, field.after)) {
    if (resource_ == "configmaps" || resource_ == "secrets") {
      name_ = last_name_of(field.path);
    } else if (size_t at = field.path.find(".env["); at != std::string::npos) {
      name_ = last_name_of(field.path.substr(0, field.path.find(']', at) + 1));
    }
  }

  Weight run() const {
    if (clues_.symptom == Symptom::kWaiting) return {};
    if (problem_.aspect == kImage) return of_image();
    if ((problem_.aspect & kRunning) == 0) return of_record();
    if (in("Probe.")) return of_probe();
    if (in("resources.") || resource_ == "limitranges") return of_limit();
    if (in("metadata.") || in("terminationGrace") || resource_ == "networkpolicies") return {};
    if (field_.after && field_.before && added_ == removed_) return {};  // only comments
    // Programs print their version and their settings beside errors that have other causes.
    Weight named = in("ontainers.image") || clues_.vague ? Weight() : by_name(),
           fitting = by_kind();
    return named.strength >= fitting.strength ? named : fitting;
  }

 private:
  bool in(std::string_view part) const { return has_phrase(plain_, part); }
  bool is_setting() const { return !name_.empty(); }
  bool is_command() const { return in("ontainers.command") || in("ontainers.args"); }
  bool is_addition() const { return field_.after && removed_.empty(); }

  // Returns the word of `text` that the errors name most clearly. A word that is also in `other`
  // can have come from there.
  std::pair<Naming, std::string> named_in(const std::string& text, const std::string& other) const {
    if (text.find_first_of(" \n") == text.npos && words_of(text).size() > 1 &&
        is_distinctive(text) && mentions(clues_.errors, text) && !mentions(other, text))
      return {Naming::kExact, text};
    std::pair<Naming, std::string> out;
    std::set<std::string> words = words_of(text);
    std::vector<std::string> keys = keys_of_lines();
    std::string key = !keys.empty() ? keys[0] : name_;
    for (const std::string& word : words_of(clues_.errors)) {
      if (!words.contains(word) || word == problem_.workload.name() ||
          word == problem_.workload.ns() ||
          (mentions(other, word) && !has_phrase(other, word + "://")))
        continue;
      Naming naming = naming_of(clues_.errors, word, key);
      // A peer's answer has words of its own.
      bool foreign =
          naming == Naming::kLoose && clues_.symptom != Symptom::kOther &&
          !(clues_.symptom == Symptom::kUnreachable && is_quoted_in(clues_.errors, word));
      bool routine = clues_.routine.contains(word) && !is_host_in(clues_.errors, word);
      if (naming > out.first && !foreign && !routine) out = {naming, word};
    }
    return out;
  }

  bool says_name(const std::string& name) const {
    // Programs often call a setting by its variable's name in lower case.
    const std::string lower = to_lower(name);
    if (is_distinctive(lower) && mentions(clues_.errors, lower) && !clues_.routine.contains(lower))
      return true;
    if (!mentions(clues_.errors, name) || clues_.routine.contains(name)) return false;
    bool is_variable = name != lower;
    return is_distinctive(name) || (is_variable && field_.before && !field_.after) ||
           ((is_variable || suspect_.of_backend) && is_quoted_in(clues_.errors, name));
  }

  // Returns the keys of the changed lines, if the setting is a file.
  std::vector<std::string> keys_of_lines() const {
    std::vector<std::string> out;
    for (const std::string& text : split(added_ + "\n" + removed_, '\n')) {
      std::string_view line = trimmed(text, " \t\"");
      size_t end = line.find_first_of("=: \"");
      if (suspect_.mounted && end != std::string_view::npos) out.emplace_back(line.substr(0, end));
    }
    return out;
  }

  // Returns the line of a mounted file that the error names, if the change touched it or the one
  // before it, after which parsers notice a mistake. 0: there is none.
  size_t named_line() const {
    if (!suspect_.mounted || !is_setting() || !field_.before || !field_.after) return 0;
    auto [first, last] = changed_lines(bare_text(*field_.before), bare_text(*field_.after));
    std::vector<size_t> lines = numbers_after(clues_.errors, name_ + ":");
    if (lines.empty() && mentions(clues_.errors, name_))
      lines = numbers_after(clues_.errors, "line ");
    bool fits = !lines.empty() && first <= lines.back() && lines.back() <= last + 1;
    return fits ? lines.back() : 0;
  }

  Weight by_name() const {
    auto names = [](Strength strength, const char* what, const std::string& word) {
      constexpr size_t kMaxQuoted = 60;
      if (word.size() > kMaxQuoted)
        return Weight{strength, fmt::format("The error names {}.", what)};
      return Weight{strength, fmt::format("The error names {}, \"{}\".", what, word)};
    };
    auto [naming, word] = named_in(added_, removed_ + "\n" + program_.earlier);
    if (naming == Naming::kExact) return names(Strength::kValueNamed, "its new value", word);
    for (const std::string& key : keys_of_lines()) {
      if (says_name(key)) return names(Strength::kValueNamed, "a line that it changed", key);
    }
    if (size_t line = named_line(); line != 0)
      return {Strength::kValueNamed,
              fmt::format("The error names line {}, where it changed the file.", line)};
    if (is_setting() && says_name(name_)) return names(Strength::kNamed, "its key", name_);
    if (naming == Naming::kLoose) return names(Strength::kFits, "its new value", word);
    std::tie(naming, word) = named_in(removed_, added_ + "\n" + program_.configuration);
    return naming == Naming::kExact ? names(Strength::kNamed, "what it removed", word) : Weight();
  }

  // Whether the changed field, whatever its name and value, leads to such a failure.
  Weight by_kind() const {
    auto fits = [](std::string evidence) {
      return Weight{Strength::kFits, std::move(evidence), true};
    };
    for (const std::string& target : program_.probed) {
      if (problem_.aspect == kProbe && !clues_.of_peer() && (is_setting() || is_command()) &&
          mentions(removed_, target) && !mentions(added_, target))
        return {Strength::kFits,
                fmt::format("It removed {}, which the failing probe requests.", target)};
    }
    if (clues_.of_loading && (in("ontainers.image") || in("volumeMounts") || in("workingDir") ||
                              (is_setting() && name_.ends_with("PATH"))))
      return fits("It changed the code or its place, and new Pods can't load it.");
    constexpr const char* kNoRight[] = {"permission denied", "read-only file", "not permitted"};
    if ((in("securityContext") || in("readOnly") || in("Mode")) && has_any(clues_.errors, kNoRight))
      return fits("It changed the container's rights, and new Pods lack a right.");
    if (clues_.symptom == Symptom::kUnreachable && (in("spec.dns") || in("spec.host")))
      return fits("It changed the network of the Pods, and new Pods can't connect.");
    // A Secret can have the address or the credentials, but an outside peer can have changed too.
    if (clues_.of_peer() && (resource_ == "secrets" || in("secret") || in("erviceAccount"))) {
      if (clues_.symptom != Symptom::kRejected || !program_.peer_is_inside)
        return {Strength::kPlausible};
      return fits(
          "It changed a credential, and a login within the cluster fails since it was read.");
    }
    // An error without an address can be about the one that was changed.
    bool nameless =
        clues_.symptom == Symptom::kUnreachable && clues_.address.empty() && is_setting();
    if (clues_.of_peer() && !is_addition() && (nameless || !addresses_in(removed_ + "\n").empty()))
      return {Strength::kPlausible};
    return {clues_.symptom == Symptom::kOther ? as_difference() : Strength::kOpen};
  }

  // Returns kDiffers if the change can be blamed for being the only one.
  Strength as_difference() const {
    if (problem_.aspect == kMemory && is_setting()) {
      auto before = Quantity::parse(removed_), after = Quantity::parse(added_);
      return before && after && *before < *after ? Strength::kDiffers : Strength::kOpen;
    }
    // A program that explains its failure would name a setting that it objects to.
    bool may_explain = clues_.has_output || problem_.aspect == kProbe;
    if (is_setting() && (is_addition() || may_explain)) return Strength::kOpen;
    bool typical = weight_of(*suspect_.change.object.kind, field_, kCrash) == kTypical;
    return typical || in("volumeMounts") || in("workingDir") || in("lifecycle") || in("Deadline")
               ? Strength::kDiffers
               : Strength::kOpen;
  }

  Weight of_probe() const {
    if (problem_.aspect != kProbe) return {clues_.has_output ? Strength::kNone : Strength::kOpen};
    const diagnosis::Report& report = problem_.finding.report;
    // A liveness probe also kills a container that has lost the protection of its startup probe.
    const bool fails = in("readinessProbe") ? report.failed_probe == diagnosis::Probe::kReadiness
                                            : report.probe_kills();
    if (!fails) return {};
    if (in("Seconds") || in("Threshold")) return {Strength::kOpen};
    return {Strength::kFits, "It changed the probe that fails."};
  }

  Weight of_limit() const {
    std::string_view name = last_name_of(field_.path);
    bool killed = problem_.finding.report.exit_code == 137;
    if (name == "memory" && (problem_.aspect == kMemory || killed))
      return {Strength::kFits,
              "It set a lower memory limit, and the container runs out of memory."};
    if (name == "memory" || (name == "cpu" && (clues_.late || problem_.aspect == kProbe)))
      return {Strength::kOpen};
    return name == "ephemeral-storage" ? by_name() : Weight();
  }

  Weight of_image() const {
    if (clues_.symptom == Symptom::kMachine) return {};
    if (plain_.ends_with(".image")) {
      // Imported images have names of registries that don't exist.
      if (clues_.unresolved && has_phrase(clues_.errors, added_))
        return {
            Strength::kNamed,
            "The node lacks the image that it set, and the name of its registry doesn't resolve."};
      // A registry that fails does so for each image, and one that refuses a login for each tag.
      auto source = [&](const std::string& image) {
        return image.substr(
            0, clues_.symptom == Symptom::kRejected ? image.rfind(':') : image.find('/') + 1);
      };
      if (!clues_.no_image && (removed_.empty() || source(added_) == source(removed_)))
        return {Strength::kOpen};
      if (!has_phrase(clues_.errors, added_)) return {Strength::kDiffers};
      return {clues_.no_image ? Strength::kValueNamed : Strength::kNamed,
              "The image that it set is the one that the node can't get."};
    }
    if (in("imagePullPolicy")) return {Strength::kDiffers};
    if (clues_.symptom != Symptom::kRejected ||
        !(resource_ == "secrets" || in("imagePullSecrets") || in("serviceAccount")))
      return {};
    return {Strength::kFits, "It changed the pull secrets, and the registry refuses the login."};
  }

  // A component reports these failures, and names what it objects to.
  Weight of_record() const {
    const diagnosis::Finding& finding = problem_.finding;
    if (finding.missing) {
      bool is_target = suspect_.change.object == *finding.missing;
      if (is_target && is_setting() && name_ == finding.missing_key)
        return {Strength::kValueNamed, "It removed the key that is missing."};
      bool asks =
          !added_.empty() && (added_ == finding.missing->name || added_ == finding.missing_key);
      if (asks && !plain_.ends_with(".value") && !is_target)
        return {Strength::kValueNamed,
                fmt::format("It asks for \"{}\", which doesn't exist.", added_)};
      return {in("optional") ? Strength::kDiffers : Strength::kNone};
    }
    if (problem_.aspect == kCertificate)
      return {Strength::kValueNamed, "It stored or chose this certificate."};
    if (last_name_of(field_.path) == "memory" &&
        has_any(clues_.errors, containerd_error::kMemoryTooLow))
      return {Strength::kNamed, "It set the memory limit that the runtime reports as too low."};
    if (problem_.aspect == kAdmission && resource_ == "configmaps")
      return {Strength::kNamed, "It changed the parameters of the policy that the error names."};
    bool of_machine = clues_.symptom == Symptom::kMachine;
    if (is_setting() || (of_machine && (is_command() || in("resources.")))) return {};
    if (field_.path == "spec.replicas" && problem_.aspect != kRouting) return {Strength::kOpen};
    if (suspect_.change.object == finding.related || resource_.starts_with("validatingadmission"))
      return {Strength::kNamed, "The error names the object that it changed."};
    if (Weight named = by_name(); named.strength != Strength::kNone) return named;
    if (of_machine) return {};
    std::string name(last_name_of(field_.path));
    if (says_name(name))
      return {Strength::kFits, fmt::format("The error names its field, {}.", name)};
    if ((in("nodeSelector") || in("nodeAffinity")) &&
        finding.report.has(diagnosis::Topic::kSelector))
      return {Strength::kFits, "It changed the choice of nodes, and no node matches."};
    bool typical = weight_of(*suspect_.change.object.kind, field_, problem_.aspect) == kTypical;
    // A fault of the machine also stops only new containers.
    return {typical && resource_ != "nodes" && problem_.aspect != kSetup ? Strength::kDiffers
                                                                         : Strength::kOpen};
  }

  const Case& problem_;
  const Clues& clues_;
  const Program& program_;
  const Suspect& suspect_;
  const inquiry::FieldChange& field_;
  std::string_view resource_;
  std::string plain_, added_, removed_;
  std::string name_;  // of a setting: its key or variable
};

// Weighs a deletion, or a change whose fields the history doesn't show.
Weight weight_of_whole(const Case& problem, const Clues& clues, const Suspect& suspect) {
  const ObjectKey& key = suspect.change.object;
  if (key == problem.finding.missing) return {Strength::kValueNamed, "It removed what is missing."};
  if (clues.symptom == Symptom::kRejected &&
      (key.kind->confidential || key.kind->builtin_resource() == "serviceaccounts"))
    return {Strength::kFits, "It removed a credential, and the error is a refused login."};
  if (problem.finding.missing || clues.symptom != Symptom::kOther || problem.aspect == kImage)
    return {};
  return {suspect.named ? Strength::kDiffers : Strength::kNone};
}

}  // namespace

void weigh(const Case& problem, const Clues& clues, const Program& program, Suspect* suspect) {
  constexpr size_t kMaxWeighed = 200;
  std::vector<inquiry::FieldChange>& fields = suspect->change.fields;
  Weight best = fields.empty() ? weight_of_whole(problem, clues, *suspect) : Weight();
  for (size_t i = 0; i < std::min(fields.size(), kMaxWeighed); ++i) {
    Weight one = Scales(problem, clues, program, *suspect, fields[i]).run();
    if (one.strength <= best.strength) continue;
    best = std::move(one);
    std::swap(fields[0], fields[i]);
  }
  suspect->strength = best.strength;
  suspect->needs_contrast = best.needs_contrast;
  suspect->change.evidence = std::move(best.evidence);
}

}  // namespace kubus::explanation
