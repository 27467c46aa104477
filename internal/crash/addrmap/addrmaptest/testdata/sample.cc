// A program with templates, lambdas and functions without linkage names. It is compiled twice, so that two units have the same
// inline functions.
#include <algorithm>
#include <functional>
#include <map>
#include <sstream>
#include <stdexcept>
#include <string>
#include <unordered_map>
#include <vector>

namespace words {
struct Counter {
	std::map<std::string, int> counts;
	void add(const std::string &text) {
		std::istringstream in(text);
		for (std::string word; in >> word;)
			counts[word]++;
	}
};

namespace {
template <class F> int sum(const std::vector<std::string> &all, F weight) {
	int total = 0;
	for (auto &word : all)
		total += weight(word);
	return total;
}
} // namespace

static std::vector<std::string> ranked(const Counter &c) {
	std::vector<std::string> all;
	for (auto &[word, count] : c.counts)
		all.push_back(word);
	std::stable_sort(all.begin(), all.end(), [&](auto &a, auto &b) { return c.counts.at(a) > c.counts.at(b); });
	if (all.empty())
		throw std::runtime_error("no words");
	return all;
}

int score(const char *text);
} // namespace words

#ifdef SECOND
int words::score(const char *text) {
	Counter c;
	c.add(text);
	std::unordered_map<std::string, int> seen;
	std::function<int(const std::string &)> weight = [&](auto &word) { return ++seen[word]; };
	return sum(ranked(c), weight);
}
#else
int main(int argc, char **argv) {
	words::Counter c;
	for (int i = 0; i < argc; i++)
		c.add(argv[i]);
	return words::sum(words::ranked(c), [](auto &word) { return words::score(word.c_str()); });
}
#endif
