// Prints stack traces through each kind of method that the compiler generates. make.sh builds the other files of this folder.
using System;
using System.Collections.Generic;
using System.Runtime.CompilerServices;
using System.Threading.Tasks;

namespace Shop
{
    class Cart<TItem> : IEquatable<(int, int)>
    {
        public Cart(int n)
        {
            if (n < 0)
                Program.Fail("a constructor");
        }

        public TResult Total<TResult>(ref TItem item, int[] prices)
        {
            Program.Fail("a generic method\n\twith a second line at noon (UTC)");
            return default;
        }

        bool IEquatable<(int, int)>.Equals((int, int) other) => Program.Fail("an interface") > 0;
    }

    static class Prices
    {
        public static readonly int Tax = Program.Fail("a static constructor");
    }

    static class Program
    {
        [MethodImpl(MethodImplOptions.NoInlining)]
        public static int Fail(string where) => throw new InvalidOperationException("failed in " + where);

        static async Task<int> Load(int depth)
        {
            await Task.CompletedTask;
            if (depth == 0)
                return Fail("an async method");
            return await Load(depth - 1) + 1;
        }

        static async Task Locate()
        {
            await Task.CompletedTask;
            Console.WriteLine("the current stack:");
            Console.WriteLine(Environment.StackTrace);
        }

        static IEnumerable<int> Items(int failing)
        {
            try
            {
                yield return 1;
                try
                {
                    if (failing == 0)
                        Fail("an iterator");
                    yield return 2;
                }
                finally
                {
                    if (failing == 2)
                        Fail("the inner finally block");
                }
                try
                {
                    yield return 3;
                }
                finally
                {
                    if (failing == 3)
                        Fail("the last finally block");
                }
            }
            finally
            {
                if (failing == 1)
                    Fail("the outer finally block");
            }
        }

        static async IAsyncEnumerable<int> Stream()
        {
            yield return 1;
            await Task.CompletedTask;
            yield return Fail("an async iterator");
        }

        static void Inner()
        {
            try
            {
                Fail("the inner exception");
            }
            catch (Exception e)
            {
                throw new ApplicationException("the outer exception", e);
            }
        }

        static int Local(int n)
        {
            int Twice(int m)
            {
                return Fail("a local function") + m + n;
            }
            return Twice(n) + 1;
        }

        static void Generated()
        {
            Console.Write("");
#line 40 "Page.razor"
            Console.Write("");
#line hidden
            Fail("hidden code of another file");
#line default
        }

        static void Show(Action action)
        {
            try
            {
                action();
            }
            catch (Exception e)
            {
                Console.WriteLine(e);
            }
        }

        static void Main()
        {
            Show(() => Fail("a lambda"));
            Show(() => new Cart<int>(-1));
            Show(() => { var item = ""; new Cart<string>(1).Total<long>(ref item, null); });
            Show(() => ((IEquatable<(int, int)>)new Cart<int>(1)).Equals((1, 2)));
            Show(() => Console.Write(Prices.Tax));
            Show(() => Load(2).GetAwaiter().GetResult());
            Show(() => Locate().Wait());
            Show(() => new List<int>(Items(0)));
            Show(() => { foreach (var n in Items(1)) break; });
            Show(() => { foreach (var n in Items(2)) { } });
            Show(() => { foreach (var n in Items(3)) if (n == 3) break; });
            Func<Task> read = async () => { await foreach (var n in Stream()) { } };
            Show(() => read().GetAwaiter().GetResult());
            Show(() => Local(1));
            Show(Generated);
            Show(Inner);
            Show(() => Task.WaitAll(Load(0), read()));
            Console.Out.Flush();
            Inner();
        }
    }
}
