/* A program with inlined calls, cold parts, copies of functions, and a function that the linker drops. */
int other(int v);
void fail(const char *why) __attribute__((cold, noreturn));

#ifdef SECOND
void fail(const char *why) { for (volatile const char *p = why;; p++) (void)*p; }

int other(int v)
{
	int sum = 0;
	for (int i = 0; i < v; i++)
		sum += i % 3 ? i * v : sum >> 2;
	return sum;
}

int dropped(int v) { return other(v) * other(v + 1); }
#else
static inline int clamp(int v, int low, int high)
{
	if (low > high)
		fail("empty range");
	return v < low ? low : v > high ? high : v;
}

static inline void swap(int *a, int *b)
{
	int t = *a;
	*a = clamp(*b, t - 100, other(t));
	*b = t;
}

static __attribute__((noinline)) void sort(int *v, int n, int step)
{
	for (int i = 0; i < n; i += step)
		for (int j = i; j > 0 && v[j - 1] > v[j]; j--)
			swap(&v[j - 1], &v[j]);
}

int main(int argc, char **argv)
{
	int v[32];
	for (int i = 0; i < 32; i++)
		v[i] = clamp(other(argv[0][i % argc]), argc, 1000);
	sort(v, 32, 1);
	sort(v + 1, argc, 1);
	return v[argc];
}
#endif
