#include "schemas/lib/codec/scalars.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace kubus::codec {
namespace {

constexpr int64_t kDaySeconds = 86400;
constexpr int64_t kMicros = 1'000'000;

// Days since 1970-01-01 of a proleptic Gregorian date, and back (the usual era arithmetic).
int64_t days_of(int64_t y, unsigned m, unsigned d) {
  y -= m <= 2;
  int64_t era = (y >= 0 ? y : y - 399) / 400;
  auto yoe = static_cast<unsigned>(y - era * 400);
  unsigned doy = (153 * (m + (m > 2 ? -3u : 9u)) + 2) / 5 + d - 1;
  unsigned doe = yoe * 365 + yoe / 4 - yoe / 100 + doy;
  return era * 146097 + static_cast<int64_t>(doe) - 719468;
}

struct Date {
  int64_t year;
  unsigned month, day;
};

Date date_of(int64_t days) {
  days += 719468;
  int64_t era = (days >= 0 ? days : days - 146096) / 146097;
  auto doe = static_cast<unsigned>(days - era * 146097);
  unsigned yoe = (doe - doe / 1460 + doe / 36524 - doe / 146096) / 365;
  unsigned doy = doe - (365 * yoe + yoe / 4 - yoe / 100);
  unsigned mp = (5 * doy + 2) / 153;
  unsigned month = mp < 10 ? mp + 3 : mp - 9;
  return {static_cast<int64_t>(yoe) + era * 400 + (month <= 2), month,
          doy - (153 * mp + 2) / 5 + 1};
}

// The text must have two characters at `at`.
inline bool two_digits(std::string_view text, size_t at, int64_t* out) {
  auto tens = static_cast<uint8_t>(text[at] - '0'), ones = static_cast<uint8_t>(text[at + 1] - '0');
  *out = tens * 10 + ones;
  return tens <= 9 && ones <= 9;
}

bool valid_date(int64_t y, int64_t m, int64_t d) {
  static constexpr std::array<int, 12> kDays = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
  if (m < 1 || m > 12 || d < 1) return false;
  bool leap = (y % 4 == 0 && y % 100 != 0) || y % 400 == 0;
  return d <= kDays[static_cast<size_t>(m - 1)] + (m == 2 && leap ? 1 : 0);
}

// "Z", "+01:00": seconds east of UTC.
bool parse_offset(std::string_view text, int64_t* seconds) {
  *seconds = 0;
  if (text == "Z" || text == "z") return true;
  int64_t h = 0, m = 0;
  if (text.size() != 6 || (text[0] != '+' && text[0] != '-') || text[3] != ':') return false;
  if (!two_digits(text, 1, &h) || !two_digits(text, 4, &m) || h > 23 || m > 59) return false;
  *seconds = (text[0] == '-' ? -1 : 1) * (h * 3600 + m * 60);
  return true;
}

struct Parsed {
  int64_t seconds, micros;
};

std::optional<Parsed> parse(std::string_view t) {
  int64_t century, y, mo, d, h, mi, s;
  if (t.size() < 20 || t[4] != '-' || t[7] != '-' || (t[10] != 'T' && t[10] != 't') ||
      t[13] != ':' || t[16] != ':') {
    return std::nullopt;
  }
  if (!two_digits(t, 0, &century) || !two_digits(t, 2, &y) || !two_digits(t, 5, &mo) ||
      !two_digits(t, 8, &d) || !two_digits(t, 11, &h) || !two_digits(t, 14, &mi) ||
      !two_digits(t, 17, &s)) {
    return std::nullopt;
  }
  y += century * 100;
  if (!valid_date(y, mo, d) || h > 23 || mi > 59 || s > 59) return std::nullopt;
  size_t i = 19;
  int64_t micros = 0, unit = 100'000;
  if (t[i] == '.') {
    size_t first = ++i;
    for (; i < t.size() && t[i] >= '0' && t[i] <= '9'; ++i, unit /= 10)
      micros += (t[i] - '0') * unit;
    if (i == first) return std::nullopt;
  }
  int64_t offset = 0;
  if (!parse_offset(t.substr(i), &offset)) return std::nullopt;
  int64_t days = days_of(y, static_cast<unsigned>(mo), static_cast<unsigned>(d));
  return Parsed{days * kDaySeconds + h * 3600 + mi * 60 + s - offset, micros};
}

void append_number(int64_t n, size_t width, std::string* out) {
  std::string digits = std::to_string(n);
  if (digits.size() < width) out->append(width - digits.size(), '0');
  *out += digits;
}

constexpr char kAlphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

constexpr std::array<int8_t, 256> make_reverse() {
  std::array<int8_t, 256> out{};
  for (auto& v : out) v = -1;
  for (int i = 0; i < 64; ++i)
    out[static_cast<unsigned char>(kAlphabet[i])] = static_cast<int8_t>(i);
  return out;
}
constexpr auto kReverse = make_reverse();

std::string unpadded_base64(ByteView bytes, const char* alphabet) {
  std::string out((bytes.size() + 2) / 3 * 4, '\0');
  char* at = out.data();
  for (size_t i = 0; i < bytes.size(); i += 3) {
    uint32_t v = uint32_t{bytes[i]} << 16;
    if (i + 1 < bytes.size()) v |= uint32_t{bytes[i + 1]} << 8;
    if (i + 2 < bytes.size()) v |= bytes[i + 2];
    *at++ = alphabet[v >> 18];
    *at++ = alphabet[v >> 12 & 63];
    *at++ = alphabet[v >> 6 & 63];
    *at++ = alphabet[v & 63];
  }
  out.resize((bytes.size() * 4 + 2) / 3);
  return out;
}

}  // namespace

std::optional<int64_t> parse_time(std::string_view text) {
  auto p = parse(text);
  return p ? std::optional<int64_t>(p->seconds) : std::nullopt;
}

std::optional<int64_t> parse_micro_time(std::string_view text) {
  auto p = parse(text);
  return p ? std::optional<int64_t>(p->seconds * kMicros + p->micros) : std::nullopt;
}

// Every object shows some times: printf would take longer than all the rest of them.
std::string_view write_time(int64_t unix_seconds, TimeBuffer* buffer) {
  int64_t days = unix_seconds / kDaySeconds, rest = unix_seconds % kDaySeconds;
  if (rest < 0) {
    rest += kDaySeconds;
    --days;
  }
  Date date = date_of(days);
  char* at = buffer->data();
  auto put = [&at](int64_t number, std::string_view suffix) {
    *at++ = static_cast<char>('0' + static_cast<uint8_t>(number) / 10);
    *at++ = static_cast<char>('0' + static_cast<uint8_t>(number) % 10);
    at += suffix.copy(at, suffix.size());
  };
  if (date.year >= 0 && date.year <= 9999) {
    put(date.year / 100, "");
    put(date.year % 100, "-");
  } else {
    std::string year;  // up to 13 characters
    append_number(date.year, 4, &year);
    at += year.copy(at, year.size());
    *at++ = '-';
  }
  put(date.month, "-");
  put(date.day, "T");
  put(rest / 3600, ":");
  put(rest / 60 % 60, ":");
  put(rest % 60, "Z");
  return {buffer->data(), at};
}

std::string format_time(int64_t unix_seconds) {
  TimeBuffer buffer;
  return std::string(write_time(unix_seconds, &buffer));
}

std::string format_micro_time(int64_t unix_microseconds) {
  int64_t seconds = unix_microseconds / kMicros, micros = unix_microseconds % kMicros;
  if (micros < 0) {
    micros += kMicros;
    --seconds;
  }
  std::string out = format_time(seconds);
  out.back() = '.';
  append_number(micros, 6, &out);
  return out + 'Z';
}

std::string base64(ByteView bytes) {
  std::string out = unpadded_base64(bytes, kAlphabet);
  out.resize((out.size() + 3) / 4 * 4, '=');
  return out;
}

std::optional<Buffer> from_base64(std::string_view text) {
  Buffer out;
  out.reserve(text.size() / 4 * 3);
  uint32_t v = 0;
  int bits = 0;
  size_t padding = 0, count = 0;
  for (char c : text) {
    if (c == '\n' || c == '\r') continue;
    ++count;
    if (c == '=') {
      ++padding;
      continue;
    }
    int8_t digit = kReverse[static_cast<unsigned char>(c)];
    if (digit < 0 || padding > 0) return std::nullopt;
    v = v << 6 | static_cast<uint32_t>(digit);
    bits += 6;
    if (bits >= 8) {
      bits -= 8;
      out.push_back(static_cast<uint8_t>(v >> bits));
      v &= (1u << bits) - 1;
    }
  }
  if (count % 4 != 0 || padding > 2) return std::nullopt;
  return out;
}

std::string base64url(ByteView bytes) {
  return unpadded_base64(bytes, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");
}

std::optional<Buffer> from_base64url(std::string_view text) {
  std::string padded(text);
  for (char& c : padded) {
    if (c == '+' || c == '/' || c == '=' || c == '\n' || c == '\r') return std::nullopt;
    if (c == '-') c = '+';
    if (c == '_') c = '/';
  }
  padded.resize((padded.size() + 3) / 4 * 4, '=');
  return from_base64(padded);
}

}  // namespace kubus::codec
