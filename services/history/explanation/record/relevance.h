// Which fields can cause which kind of problem. Pure.
#pragma once

#include <string_view>

#include "services/history/diagnosis/finding.h"
#include "services/history/inquiry/field_names.h"
#include "services/history/inquiry/fields.h"
#include "services/history/references/references.h"

namespace kubus::explanation {

using inquiry::last_name_of;
using inquiry::path_in_pod;

// The step of an object's life that fails, as a set of bits.
using Aspects = unsigned;
inline constexpr Aspects kAdmission = 1, kPlacement = 2, kStorage = 4, kImage = 8, kSetup = 16,
                         kCrash = 32, kMemory = 64, kProbe = 128, kRouting = 256, kProgress = 512,
                         kCertificate = 1024;
// The program fails. Its reason is never on record.
inline constexpr Aspects kRunning = kCrash | kMemory | kProbe;

// Returns 0 for problems that no change of an object causes, such as a lost machine.
Aspects aspect_of(diagnosis::Reason reason);
// Returns what can fail through a reference.
Aspects aspects_of(references::Use use);

inline constexpr int kPossible = 2, kTypical = 4;
// Returns kTypical, kPossible, or 0 if the change can't cause such a problem.
int weight_of(const schema::KindInfo& kind, const inquiry::FieldChange& field, Aspects aspect);
// Returns the greatest weight that a field of the kind can have.
int weight_of(const schema::KindInfo& kind, Aspects aspect);

// Whether the text has the word, and not only as a part of a longer name.
bool mentions(std::string_view text, std::string_view word);

}  // namespace kubus::explanation
